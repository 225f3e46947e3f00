package console

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/client"
	"weed/internal/wire"
	"weed/shell"
)

func TestTable(t *testing.T) {
	var rows [][]cell
	for i := range uint64(500) {
		rows = append(rows, []cell{{Text: []string{"Even", "odd"}[i%2]}, size(i * 100)})
	}
	query, _ := url.ParseQuery("q=EVEN&sort=-Size&name=x&from=-5")
	first := newTable(query, "row", slices.Clone(rows), []string{"Name", "Size"})
	if first.Caption != "250 rows" || first.Rows[0][1].Text != "48.6 KiB" || first.Heads[1].Link != "?name=x&q=EVEN&sort=Size" {
		t.Errorf("%s, %v, %v", first.Caption, first.Rows[0], first.Heads)
	}
	query, _ = url.ParseQuery(first.More[1:])
	if rest := newTable(query, "row", rows, []string{"Name", "Size"}); len(rest.Rows) != 50 || rest.Rows[49][1].Text != "0 B" || rest.More != "" {
		t.Errorf("%v", rest)
	}
}

// A server gains 1 GiB an hour.
func TestHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begun, c := time.Now(), &Console{ctx: t.Context()}
		server := func() *wire.ServerOverview {
			used := uint64(time.Since(begun).Hours() * (1 << 30))
			return &wire.ServerOverview{Role: wire.RoleVolume, Address: "v:1", Usage: wire.Usage{Bytes: used}}
		}
		c.overview.fetch = func(context.Context) (wire.Overview, error) {
			return wire.Overview{Servers: []wire.ServerOverview{*server()}}, nil
		}
		c.volumes.fetch = func(context.Context) ([]client.Volume, error) { return nil, nil }
		for i := range maxSeries { // which give way
			c.history.add(subject{"volume", fmt.Sprint(i)}, sample{at: begun.Unix()})
		}
		go c.record()
		time.Sleep(2*day + 90*time.Minute)
		v := clusterVisit{visit: &visit{Console: c}}
		v.drawHistory(subject{"server", "v:1"}, server().Usage)
		if got := v.Charts[0]; got.Now != "49.5 GiB" || strings.Count(got.Line, ",") != 98 || !strings.HasSuffix(got.Line, "L300,1") || len(c.history.series) != 1 {
			t.Errorf("%+v, %d series", got, len(c.history.series))
		}
	})
}

// The shell takes the line of every action.
func TestActionsAreCommands(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, a := range actions {
		values := map[string]string{"-replication": "001", "-from": "a:1", "-to": "b:1", "-actions": "Read", "to": "/b", "-groups": "g", "policy": "4+2"}
		noun, _, _ := strings.Cut(a.command, ".")
		values["name"] = cmp.Or(map[string]string{"volume": "1", "fs": `/a\"; b`, "server": "a:1", "cluster": "a:1"}[noun], "name")
		line := a.line(func(name string) string {
			if name == "-subject" { // a mapping has either this or -group
				return ""
			}
			return cmp.Or(values[name], "1")
		})
		if err := shell.New(shell.Config{}).Run(ended, line); !errors.Is(err, context.Canceled) {
			t.Errorf("%s: %v", line, err)
		}
	}
}

// Each count finds one object more, and so many that 100 seconds of rest follow.
func TestBucketHistory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, counts := &Console{ctx: t.Context()}, uint64(400_000)
		c.sizes.wanted = make(chan struct{}, 1)
		c.sizes.count = func(context.Context) census {
			counts++
			return census{filer: "f:1", buckets: map[string]bucketSize{"photos": {Objects: counts, More: true}}}
		}
		go c.recordBuckets()
		v := fileVisit{visit: &visit{Console: c}}
		for range 1000 { // a page is open
			v.drawBucket("f:1", "photos")
			time.Sleep(time.Second)
		}
		if got := v.Charts[1]; got.Now != "at least 400,010" || strings.Count(got.Line, ",") != 2 {
			t.Errorf("%+v", got)
		}
		time.Sleep(2 * day)
		if v.drawBucket("f:1", "photos"); strings.Count(v.Charts[1].Line, ",") < 97 {
			t.Errorf("%+v", v.Charts[1])
		}
		if _, ok := c.sizes.of("f:2", "photos"); ok {
			t.Error("the count of one filer is shown for another")
		}
	})
}
