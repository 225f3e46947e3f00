//go:build integration

package testcluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/client"
)

// startCoded returns a master whose volume 1 has the scheme 2+1, and the servers of its shards. The primary is the last of them.
func (m meter) startCoded() (master *Server, holders []*Server) {
	c := New(m)
	master, holders = c.StartMaster(), []*Server{c.StartVolume(), c.StartVolume(), c.StartVolume()}
	m.grow(master, len(holders), "count=1&collection=cold")
	m.must(201, Do("POST", master.URL("/submit?collection=cold"), strings.Repeat("x", 300_000), "Content-Type: image/png"))
	m.must(200, Do("POST", master.URL("/vol/erasure/set?volumeId=1&policy=auto"), ""))
	var status client.ErasureStatus
	WaitFor(m, "the volume is coded", func() error {
		a := Do("GET", master.URL("/vol/erasure?volumeId=1"), "")
		if json.Unmarshal(a.Body, &status) != nil || len(status.Volumes) != 1 || status.Volumes[0].State != client.ErasureCoded || status.Volumes[0].Margin != 1 {
			return fmt.Errorf("%s", a.Body)
		}
		return nil
	})
	primary := slices.IndexFunc(holders, func(s *Server) bool { return s.Addr == status.Volumes[0].Members[0] })
	holders[primary], holders[2] = holders[2], holders[primary]
	return master, holders
}

func (m meter) shards() {
	master, holders := m.startCoded()
	m.shows(master, figures{"master_coded_volumes": exactly(1), "master_missing_shards": exactly(0), "master_unreadable_coded_volumes": exactly(0)})
	waitShown(m.T, master, "/ui/volumes", "coded 2&#43;1")
	waitShown(m.T, master, "/ui/volume?name=1", "parity shard 2")
	waitShown(m.T, master, "/ui/collection?name=cold", "The masters&#39; default.")
	waitShown(m.T, master, "/ui/login", "console.password") // the page creates the file
	password, _ := os.ReadFile(filepath.Join(master.Dir, "console.password"))
	admin := logInAt(m.T, master, "", string(password))
	waitShown(m.T, master, "/ui/volume?name=1", "2&#43;1: 1.5× the space, survives 1 lost server", admin.cookie)
	admin.act("do=volumeErasure&-volumeId=1&policy=4%2B2", "needs 6 volume servers")
	admin.act("do=collectionErasure&-collection=cold&policy=auto", "Done.")
	waitShown(m.T, master, "/ui/collection?name=cold", "The policy of this collection.")
	holders[0].Term()
	m.shows(master, figures{"master_missing_shards": exactly(1)})
	m.shows(master, figures{"master_unreadable_coded_volumes": exactly(0)})
	waitShown(m.T, master, "/ui/volume?name=1", "2 of 3")
	holders[1].Term()
	m.shows(master, figures{"master_missing_shards": exactly(2), "master_unreadable_coded_volumes": exactly(1)})
	waitShown(m.T, master, "/ui/", "Some data has too few shards")
	holders[0].Restart()
	holders[1].Restart()
	m.shows(master, figures{"master_missing_shards": exactly(0), "master_unreadable_coded_volumes": exactly(0)})
}
