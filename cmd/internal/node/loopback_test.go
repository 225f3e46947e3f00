package node

import (
	"context"
	"log/slog"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestNameOnLoopbackIsExplained(t *testing.T) {
	const unreachable, unlisted = "give -ip.bind=0.0.0.0", "give -ip=node1 -ip.bind=0.0.0.0"
	hosts := map[string][]string{"node1": {"2001:db8::1", "127.0.1.1"}, "node2": {"10.0.0.2"}, "node3": {"10.0.0.3"}, "localhost": {"127.0.0.1"}}
	lookup := func(_ context.Context, host string) ([]string, error) {
		if !isMachineName(host) && host != "localhost" {
			return []string{host}, nil
		}
		return hosts[host], nil
	}
	commands := map[string]func(string, *cobra.Command) *cobra.Command{"server": Server, "master": Master, "volume": Volume, "filer": Filer, "s3": Gateway}
	for line, want := range map[string]string{
		"server --ip=node1 --peers=node1,node2,node3":                   unreachable,
		"server --ip=node1 --peers=node1,unknown":                       unreachable,
		"server --ip=node1":                                             unreachable,
		"master --ip=node1 --peers=node1:9333,node2:9333,node3:9333":    unreachable,
		"volume --ip=node1 --master=node2:9333":                         unreachable,
		"filer --ip=10.0.0.1 --ip.bind=node1 --master=node2:9333":       unreachable,
		"server --ip=10.0.0.1 --peers=node1,node2,node3":                unlisted,
		"s3 --ip=10.0.0.1 --ip.bind=0.0.0.0 --peers=node1,node2,node3":  unlisted,
		"server --ip=node1 --ip.bind=0.0.0.0 --peers=node1,node2,node3": "",
		"server --ip=node2 --peers=node2,node3":                         "",
		"master --ip=node1 --peers=node1:9333,node1:9334,node1:9335":    "",
		"volume --ip=node1":                                             "",
		"volume --ip=10.0.0.1 --master=node1:9333,node2:9333":           "",
		"server --ip=localhost":                                         "",
	} {
		words := strings.Fields(line)
		flags := commands[words[0]]("", &cobra.Command{}).Flags()
		if err := flags.Parse(words[1:]); err != nil {
			t.Fatal(line, err)
		}
		var log strings.Builder
		hostNamesOf(flags).warnOfLoopback(t.Context(), lookup, slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); !strings.Contains(got, want) || strings.Count(got, "127.0.1.1") != min(len(want), 1) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
