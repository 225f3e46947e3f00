package node

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"weed/internal/test/freeport"
)

// TestCheckPorts starts every kind of server on ports that are taken: the error has a flag that makes it start.
func TestCheckPorts(t *testing.T) {
	taken := func() string {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = ln.Close() })
		return fmt.Sprint(ln.Addr().(*net.TCPAddr).Port)
	}
	a, b, free, free2, free3 := taken(), taken(), fmt.Sprint(freeport.Port(t)), fmt.Sprint(freeport.Port(t)), fmt.Sprint(freeport.Port(t))
	for _, c := range []struct{ line, makes, want string }{
		{"master --port=" + a, "", "port " + a + " is in use: stop the other process or choose another port: -port=N"},
		{"volume --port=" + a, "", "port " + a + " is in use: stop the other process or choose another port: -port=N"},
		{"filer --port=" + a, "", "port " + a + " is in use: stop the other process or choose another port: -port=N"},
		{"server --master.port=" + a + " --volume.port=" + free, "",
			"port " + a + " is in use: stop the other process or choose another port: -master.port=N"},
		{"server --master.port=" + free + " --volume.port=" + a, "",
			"port " + a + " is in use: stop the other process or choose another port: -volume.port=N"},
		{"server --master.port=" + free + " --volume.port=" + free2 + " --filer --filer.port=" + a, "",
			"port " + a + " is in use: stop the other process or choose another port: -filer.port=N"},
		{"server --master.port=" + free + " --volume.port=" + free2 + " --filer.port=" + a, "", ""}, // without -filer
		{"server --master.port=" + free + " --volume.port=" + free2 + " --filer --filer.port=" + free3, "", ""},
		{"server --ip.bind=127.0.0.2 --master.port=" + free + " --volume.port=" + free2 + " --s3 --s3.port=" + a, "", ""}, // taken elsewhere
		{"server --ip.bind=127.0.0.2 --master.port=" + free + " --volume.port=" + free2 + " --s3 --s3.ip.bind=127.0.0.1 --s3.port=" + a, "",
			"port " + a + " is in use: stop the other process or choose another port: -s3.port=N"},
		{"server --master.port=" + a + " --volume.port=" + b, "",
			"ports " + a + " and " + b + " are in use: stop the other processes or choose other ports: -master.port=N -volume.port=N"},
		{"server --master.port=" + free + " --volume.port=" + free, "", "-master.port and -volume.port are both " + free + ": each needs a port of its own"},
		{"server --master.port=" + free + " --volume.port=" + a, "run ",
			"port " + a + " is in use: stop the other process or choose another port: make run ARGS=-volume.port=N"},
		{"server --master.port=" + free + " --volume.port=" + a, "demo -volume.port=" + a + " -volume.max=3",
			"port " + a + " is in use: stop the other process or choose another port: make demo ARGS='-volume.max=3 -volume.port=N'"},
	} {
		t.Setenv("WEED_MAKE", c.makes)
		name, args, _ := strings.Cut(c.line, " ")
		command := map[string]func(string, *cobra.Command) *cobra.Command{"master": Master, "volume": Volume, "filer": Filer,
			"s3": Gateway, "server": Server}[name]("", &cobra.Command{Use: name})
		if err := command.ParseFlags(strings.Fields(args)); err != nil {
			t.Fatal(err)
		}
		got := ""
		if err := checkPorts(command.Flags()); err != nil {
			got = err.Error()
		}
		pattern := strings.ReplaceAll(regexp.QuoteMeta(c.want), "port=N", `port=(\d+)`)
		found := regexp.MustCompile("^" + pattern + "$").FindStringSubmatch(got)
		if found == nil {
			t.Errorf("weed %s: %q, want %q", c.line, got, c.want)
			continue
		}
		for i, port := range found[1:] {
			if port == a || port == b || port == free || port == free2 || i > 0 && port == found[i] {
				t.Errorf("weed %s: port %s is no advice: %s", c.line, port, got)
			}
		}
	}
}
