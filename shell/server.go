package shell

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/internal/cluster/address"
)

var serverCommands = []Spec{
	{
		Name: "server.list", Short: "List the volume servers with their places and slots.",
		Long: "A server that is down stays in the list until its copies have been re-created elsewhere. \"Down since before\" a time\n" +
			"means that the leader was elected then, and has had no heartbeat from the server. \"Awaited\" means that the masters\n" +
			"have lost their records and wait for the server: start it again, or give it up with server.giveup.",
		Example: "server.list",
		New:     func() Command { return new(serverList) },
	},
	{
		Name: "server.giveup", Args: "server", Short: "Stop waiting for a volume server that is permanently lost.",
		Long: "Masters that have lost their records wait for all volume servers that others remember. Until then, a volume is not served\n" +
			"if its newest copy may be on a missing server. If you give up a server, data that exists only there is lost.\n" +
			"Any other server that is down can be given up too, so that disk.giveup no longer waits for it. Name it as server.list does.",
		Example: "server.giveup 127.0.0.1:8083", Complete: completeServers,
		New: func() Command { return new(serverGiveUp) },
	},
	{
		Name: "server.forget", Args: "server", Short: "Forget a gateway or a filer that you have stopped permanently.",
		Long: "A store that had an S3 gateway and has none is not well until you run this command. No data is touched, and a server\n" +
			"that starts again is listed again.",
		Example: "server.forget 127.0.0.1:8333",
		New:     func() Command { return new(serverForget) },
	},
}

type serverForget struct {
	output
	server string
}

func (c *serverForget) Check(args []string) (err error) {
	c.server, err = oneArg(args, "the host:port of a gateway or a filer is")
	return err
}

func (c *serverForget) Run(ctx context.Context, e *Env) error {
	if err := e.Client.ForgetServer(ctx, c.server); err != nil {
		return explain(err)
	}
	return c.print(e, map[string]string{"forgotten": c.server}, func(w io.Writer) { fmt.Fprintf(w, "%s is forgotten.\n", c.server) })
}

type serverGiveUp struct {
	output
	consent
	server string
}

func (c *serverGiveUp) Flags(f *Flags) {
	c.consent.Flags(f)
	c.output.Flags(f)
}

func (c *serverGiveUp) Check(args []string) (err error) {
	if len(args) == 2 && args[0] == "once" { // as server.list shows a server that has no address
		args = []string{strings.Join(args, " ")}
	}
	c.server, err = oneArg(args, "the host:port of a server is")
	return err
}

func (c *serverGiveUp) Run(ctx context.Context, e *Env) (err error) {
	if c.server, err = e.findServer(ctx, c.server); err != nil {
		return err
	}
	if err := c.obtain(ctx, e, "What only "+c.server+" has is lost"); err != nil {
		return err
	}
	given, err := e.Client.GiveUpServer(ctx, c.server)
	if err != nil {
		return explain(err)
	}
	return c.print(e, given, func(w io.Writer) {
		fmt.Fprintf(w, "%s is given up.\n", c.server)
		if len(given.Awaited) > 0 {
			fmt.Fprintf(w, "The masters still wait for %s.\n", strings.Join(given.Awaited, " "))
		}
	})
}

type serverList struct {
	noArgs
	output
}

func (c *serverList) Run(ctx context.Context, e *Env) error {
	servers, err := e.Client.AllServers(ctx)
	if err != nil {
		return err
	}
	return c.print(e, servers, func(w io.Writer) {
		titles := []string{"SERVER", "PUBLIC URL", "DATA CENTER", "RACK"}
		named := slices.ContainsFunc(servers, func(s client.Server) bool { return s.Machine != "" })
		if named {
			titles = append(titles, "MACHINE")
		}
		titles = append(titles, ">VOLUMES", ">FREE", ">MAX")
		coded := slices.ContainsFunc(servers, func(s client.Server) bool { return s.Shards > 0 })
		if coded {
			titles = append(titles, ">SHARDS", ">IN SHARDS")
		}
		t := newTable(append(titles, "STATE")...)
		for _, s := range servers {
			row := []any{s.URL, s.PublicURL, s.DataCenter, s.Rack}
			if named {
				row = append(row, s.Machine)
			}
			row = append(row, s.Volumes, s.Free, s.Max)
			if coded && s.Down {
				row = append(row, "", "")
			} else if coded {
				row = append(row, s.Shards, size(s.ShardBytes))
			}
			t.add(append(row, stateOfServer(&s))...)
		}
		t.write(w)
	})
}

func stateOfServer(s *client.Server) string {
	switch {
	case s.Awaited:
		return "awaited"
	case !s.Down:
		return "up"
	}
	since := time.Unix(s.DownSinceSecond, 0).Format(time.DateTime)
	if s.DownEarlier {
		return "down since before " + since
	}
	return "down since " + since
}

// findServer returns the address by which the masters know a volume server that somebody has typed as localhost:8080. One
// that they do not hear of stays as it was typed: they say what is wrong with it.
func (e *Env) findServer(ctx context.Context, typed string) (string, error) {
	if typed == "" || strings.HasPrefix(typed, "once ") {
		return typed, nil
	}
	if _, _, err := net.SplitHostPort(typed); err != nil {
		return "", fmt.Errorf("%q is not the host:port of a server: server.list lists them", typed)
	}
	known, err := completeServers(ctx, e)
	if err != nil {
		return "", err
	}
	server, _ := address.Find(ctx, net.DefaultResolver.LookupHost, typed, known)
	return server, nil
}

// meantMaster is findServer for masters.
func meantMaster(ctx context.Context, status client.ClusterStatus, typed string) string {
	var known []string
	for _, m := range status.Members {
		known = append(known, m.Address)
	}
	master, _ := address.Find(ctx, net.DefaultResolver.LookupHost, typed, known)
	return master
}

func completeServers(ctx context.Context, e *Env) ([]string, error) {
	servers, err := e.Client.AllServers(ctx)
	var urls []string
	for _, s := range servers {
		urls = append(urls, s.URL)
	}
	return urls, err
}

func completeDataCenters(ctx context.Context, e *Env) ([]string, error) {
	servers, err := e.Client.ServerList(ctx)
	var names []string
	for _, s := range servers {
		names = append(names, s.DataCenter)
	}
	return names, err
}

func completeRacks(ctx context.Context, e *Env) ([]string, error) {
	servers, err := e.Client.ServerList(ctx)
	var names []string
	for _, s := range servers {
		names = append(names, s.Rack)
	}
	return names, err
}
