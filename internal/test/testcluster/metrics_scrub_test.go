//go:build integration

package testcluster

import (
	endian "encoding/binary"
	"hash/crc32"
	"os"
	"path/filepath"
	"time"
)

// startScrubbed returns a volume server with one of two copies. neglect restarts it alone, with a last scrub that is long ago. The server
// then does not know how much of its copy is committed, and can't scrub it.
func (m meter) startScrubbed() (v *Server, neglect func(age time.Duration)) {
	c := New(m)
	master, v, other := c.StartMaster(), c.StartVolume(), c.StartVolume()
	m.grow(master, 2, "count=1&replication=001")
	m.must(201, Do("POST", master.URL("/submit?replication=001"), "content"))
	return v, func(age time.Duration) {
		for _, s := range []*Server{master, v, other} {
			s.Kill()
		}
		file := []byte{2}
		for id := range uint32(100) {
			file = append(endian.BigEndian.AppendUint32(endian.BigEndian.AppendUint32(file, id), uint32(time.Now().Add(-age).Unix())), 1)
		}
		if err := os.WriteFile(filepath.Join(v.Dir, ".weed.scrub"), endian.BigEndian.AppendUint32(file, crc32.ChecksumIEEE(file)), 0o600); err != nil {
			m.Fatal(err)
		}
		if err := os.WriteFile(filepath.Join(v.Dir, ".weed.sectors"), []byte("12\n"), 0o600); err != nil {
			m.Fatal(err)
		}
		v.Restart()
	}
}

func (m meter) scrubs() {
	const age = 40 * 24 * time.Hour
	v, neglect := m.startScrubbed()
	m.shows(v, figures{"volume_scrub_late": exactly(0), "volume_disk_bad_sectors_total": exactly(0)})
	neglect(age)
	m.shows(v, figures{"volume_disk_bad_sectors_total": exactly(12)})
	m.shows(v, figures{"volume_scrub_late": exactly(1), "volume_unverified_seconds": {age.Seconds(), (age + time.Hour).Seconds()}})
}
