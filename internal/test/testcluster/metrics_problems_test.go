//go:build integration

package testcluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"weed/internal/wire"
)

func (m meter) exposure() {
	master := startExposedMaster(m.T)
	until := func(method, path, body string) {
		WaitFor(m, path, func() error { return Do(method, master.URL(path), body).Want(200) })
	}
	until("GET", wire.PathOverview, "")
	const safeErrors = `master_problems{unsafe="false",weight="error"}`
	m.shows(master, figures{"master_exposed": exactly(0), safeErrors: exactly(0)})
	until("POST", wire.PathS3KeyPut, `{"key": {"accessKey": "AK", "identity": "ann", "secret": "c2VhbGVk"}}`)
	m.shows(master, figures{"master_exposed": exactly(1), safeErrors: exactly(1), `master_problems{unsafe="true",weight="error"}`: exactly(1)}) // no volume server runs
}

func (m meter) orphans() {
	master, longer := m.startOlderCopy()
	m.shows(master, figures{"master_orphans_with_records": exactly(0)})
	longer.Restart()
	m.shows(master, figures{"master_orphans_with_records": exactly(1)})
}

// startOlderCopy lets an operator accept an older copy of a volume. The server with the longer copy is stopped.
func (m meter) startOlderCopy() (master, longer *Server) {
	c := New(m)
	master, a, b := c.StartMaster("-defaultReplication=001", "-repairDelay=1s"), c.StartVolume("-max=1"), c.StartVolume("-max=1")
	until := func(status int, method, url, body string) (last Answer) {
		WaitFor(m, url, func() error { last = Do(method, url, body); return last.Want(status) })
		return last
	}
	says := func(path, text string) {
		WaitFor(m, text, func() error {
			if page := string(Do("GET", master.URL(path), "").Body); !strings.Contains(page, text) {
				return errors.New(page)
			}
			return nil
		})
	}
	fid := until(200, "GET", master.URL("/dir/assign?count=10"), "").Field(m, "fid")
	until(201, "PUT", b.URL("/"+fid), "first")
	snapshot := filepath.Join(m.TempDir(), "snapshot")
	b.Pause()
	err := os.CopyFS(snapshot, os.DirFS(b.Dir))
	b.Resume()
	for i := 1; i < 10; i++ {
		until(201, "PUT", b.URL(fmt.Sprint("/", fid, "_", i)), "later")
	}
	says("/vol/status", `"FileCount":10`)
	a.Kill()
	b.Kill()
	if err = errors.Join(err, os.RemoveAll(b.Dir), os.Rename(snapshot, b.Dir)); err != nil {
		m.Fatal(err)
	}
	b.Restart()
	says(wire.PathOverview, "waits for the copy on "+a.Addr)
	WaitFor(m, "b has asked to go on alone", func() error {
		if !strings.Contains(b.Log(), "waits for a longer copy") {
			return errors.New("its log does not say so")
		}
		return nil
	})
	volume, _, _ := strings.Cut(fid, ",")
	if err := (startedStore{master: master}).shell(m.T, "volume.adopt -yes -volumeId="+volume+" -server="+b.Addr, ""); err != nil {
		m.Fatal(err)
	}
	says("/vol/status", `"InSync":true`)
	return master, a
}
