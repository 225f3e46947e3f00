package node

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestLoopbackInAContainerIsReported(t *testing.T) {
	for _, c := range []struct {
		container, flags string
		want             bool
	}{
		{"oci", "--s3", true},
		{"", "--s3", false},
		{"oci", "--ip.bind=127.0.0.1", false},
		{"oci", "--ip=weed1", false},
		{"oci", "--s3 --s3.ip.bind=0.0.0.0", false},
	} {
		t.Setenv("container", c.container)
		flags := Server("", &cobra.Command{}).Flags()
		if err := flags.Parse(strings.Fields(c.flags)); err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		warnOfContainer(flags, slog.New(slog.NewTextHandler(&log, nil)))
		if strings.Contains(log.String(), "-ip.bind=0.0.0.0") != c.want {
			t.Errorf("%+v: the log has %q", c, log.String())
		}
	}
}
