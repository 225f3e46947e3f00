//go:build integration

package testcluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"weed/internal/security/secret"
	"weed/internal/test/testcert"
	"weed/internal/wire"
)

// A span is the values that are right for a metric.
type span struct{ least, most float64 }

func exactly[N int | int64](n N) span { return span{float64(n), float64(n)} }

// figures are spans by series, written without the prefix weed_ as on the page /metrics. A bare name means the sum of its series.
type figures map[string]span

// A meter compares metrics with what a test has caused, and notes which metrics it has seen at a value other than 0.
type meter struct {
	*testing.T
	checked *sync.Map
}

func (m meter) read(s *Server, series string) (sum float64) {
	for line := range strings.Lines(string(m.must(200, Do("GET", s.URL("/metrics"), "")).Body)) {
		if rest, ok := strings.CutPrefix(line, "weed_"+series); ok && strings.ContainsAny(rest[:1], " {") {
			value, _ := strconv.ParseFloat(strings.TrimSpace(rest[strings.LastIndexByte(rest, ' '):]), 64)
			sum += value
		}
	}
	return sum
}

func (m meter) must(status int, a Answer) Answer {
	m.Helper()
	if err := a.Want(status); err != nil {
		m.Fatal(err)
	}
	return a
}

// await waits until the metrics have grown by want since before.
func (m meter) await(s *Server, before map[string]float64, want figures) {
	m.Helper()
	for series, right := range want {
		WaitFor(m, series, func() error {
			if got := m.read(s, series) - before[series]; got < right.least || got > right.most {
				return fmt.Errorf("%g, want %g to %g", got, right.least, right.most)
			}
			return nil
		})
		if name, _, _ := strings.Cut(series, "{"); right.least > 0 {
			m.checked.Store("weed_"+strings.TrimSuffix(name, "_sum"), true)
		}
	}
}

// shows wants metrics to have values.
func (m meter) shows(s *Server, want figures) {
	m.Helper()
	m.await(s, nil, want)
}

// moves wants a cause to change metrics by so much.
func (m meter) moves(s *Server, want figures, cause func()) {
	m.Helper()
	before := map[string]float64{}
	for series := range want {
		before[series] = m.read(s, series)
	}
	cause()
	m.await(s, before, want)
}

// times is a cause that sends a request n times.
func (m meter) times(n, status int, method, url, body string, headers ...string) func() {
	return func() {
		m.Helper()
		for range n {
			m.must(status, Do(method, url, body, headers...))
		}
	}
}

// Every metric of the manual has the value that a known cause gives it.
func TestMetricsFollowTheirCauses(t *testing.T) {
	t.Parallel()
	var checked sync.Map
	causes := map[string]func(meter){
		"blobs": meter.blobs, "damage": meter.damage, "files": meter.files, "buckets": meter.buckets,
		"time": meter.time, "heartbeats": meter.heartbeats, "masters": meter.masters, "copies": meter.copies, "stores": meter.stores,
		"group": meter.group, "events": meter.events, "backups": meter.backups, "shards": meter.shards, "sites": meter.sites,
		"exposure": meter.exposure, "orphans": meter.orphans, "machine": meter.machine, "scrubs": meter.scrubs, "certificates": meter.certificates,
	}
	var ran sync.Map
	for name, cause := range causes {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cause(meter{t, &checked})
			ran.Store(name, true)
		})
	}
	t.Cleanup(func() {
		for name := range causes {
			if _, ok := ran.Load(name); !ok { // it has failed, or -run has left it out
				return
			}
		}
		for _, name := range namesIn(projectFile(t, "docs/reference/metrics.md"), "\\| `(weed_\\w+)`") {
			if _, ok := checked.Load(name); !ok {
				t.Errorf("%s is not checked against a cause", name)
			}
		}
	})
}

// certificates gives the S3 port a certificate, so that the filer's port serves the metrics without TLS.
func (m meter) certificates() {
	const lifetime = 90 * 24 * time.Hour
	end := time.Now().Add(lifetime / 2).Truncate(time.Second)
	cert, err := testcert.WriteValid(m.TempDir(), end.Add(-lifetime), end)
	if err != nil {
		m.Fatal(err)
	}
	config := filepath.Join(m.TempDir(), "s3.json")
	identities := `{"identities":[{"name":"a","credentials":[{"accessKey":"key","secretKey":"secret-key"}],"actions":["Admin"]}]}`
	if err := os.WriteFile(config, []byte(identities), 0o600); err != nil {
		m.Fatal(err)
	}
	c := New(m.T)
	c.StartMaster()
	f := c.StartFiler("-s3", "-s3.config="+config, "-s3.port="+portOf(FreeAddr(m.T)), "-s3.cert="+cert.CertFile, "-s3.key="+cert.KeyFile)
	m.shows(f, figures{"certificate_expiry_timestamp_seconds": exactly(end.Unix()), "certificate_lifetime_seconds": exactly(int64(lifetime.Seconds()))})
}

// grow makes volumes as soon as the master knows enough servers.
func (m meter) grow(master *Server, servers int, query string) {
	m.shows(master, figures{"master_servers": exactly(servers)})
	m.must(200, Do("POST", master.URL("/vol/grow?"+query), ""))
}

func logBytes(v *Server) (sum int64) {
	logs, _ := filepath.Glob(filepath.Join(v.Dir, "*.dat"))
	for _, name := range logs {
		if info, err := os.Stat(name); err == nil {
			sum += info.Size()
		}
	}
	return sum
}

func (m meter) blobs() {
	c := New(m)
	master, v := c.StartMaster(), c.StartVolume("-max=5", "-fileSizeLimitMB=1", "-minFreeSpacePercent=0")
	m.grow(master, 1, "count=2&collection=pics")
	m.shows(master, figures{"master_made_volumes_total": exactly(2), "master_volumes": exactly(2), "master_slots": exactly(5), "master_free_slots": exactly(3)})
	var fid string
	m.moves(master, figures{"master_assigned_fids_total": exactly(7), "master_refused_assigns_total": exactly(3)}, func() {
		fid = m.must(200, Do("GET", master.URL("/dir/assign?collection=pics&count=7"), "")).Field(m, "fid")
		m.times(3, 406, "GET", master.URL("/dir/assign?replication=x"), "")()
	})
	content := strings.Repeat("x", 1000)
	for i := 1; i <= 5; i++ {
		m.must(201, Do("PUT", v.URL(fmt.Sprintf("/%s_%d", fid, i)), content, "Content-Type: image/png"))
	}
	m.times(4, 200, "GET", v.URL("/"+fid+"_1"), "")()
	m.times(3, 404, "GET", v.URL("/"+fid), "")()
	m.times(2, 413, "PUT", v.URL("/"+fid), strings.Repeat("x", 3<<20), "Expect: 100-continue")()
	m.must(202, Do("DELETE", v.URL("/"+fid+"_2"), ""))
	m.must(200, Do("POST", master.URL("/vol/mark?volumeId=1&readonly=true"), ""))
	m.shows(v, figures{
		`volume_requests_total{class="2xx",operation="put"}`: exactly(5), `volume_requests_total{class="4xx",operation="put"}`: exactly(2),
		`volume_requests_total{class="2xx",operation="get"}`: exactly(4), `volume_requests_total{class="4xx",operation="get"}`: exactly(3),
		`volume_requests_total{class="2xx",operation="delete"}`: exactly(1), "volume_requests_total": exactly(15),
		"volume_put_bytes_total": exactly(5000), "volume_deleted_bytes": {1000, 1200},
		"volume_needles": exactly(4), `volume_collection_needles{collection="pics"}`: exactly(4),
		"volume_log_bytes": exactly(logBytes(v)), `volume_collection_bytes{collection="pics"}`: exactly(logBytes(v)),
		`volume_volumes{state="writable"}`: exactly(1), `volume_volumes{state="readonly"}`: exactly(1),
	})
	m.moves(master, figures{"master_submitted_blobs_total": exactly(3)}, m.times(3, 201, "POST", master.URL("/submit?collection=pics"), content))

	// An index takes memory in steps, and a few bytes for each blob.
	const many = 2000
	fid = m.must(200, Do("GET", master.URL(fmt.Sprint("/dir/assign?collection=pics&count=", many+1)), "")).Field(m, "fid")
	m.moves(v, figures{"volume_needles": exactly(many), "volume_index_bytes": {many, 100 * many}}, func() {
		var group sync.WaitGroup
		for first := range 50 {
			group.Go(func() {
				for i := first + 1; i <= many; i += 50 {
					Do("PUT", v.URL(fmt.Sprintf("/%s_%d", fid, i)), "x")
				}
			})
		}
		group.Wait()
	})

	// Other programs write to this disk, too.
	WaitFor(m, "the free space", func() error {
		var disk syscall.Statfs_t
		if err := syscall.Statfs(v.Dir, &disk); err != nil {
			return err
		}
		if free, got := float64(disk.Bavail)*float64(disk.Bsize), m.read(v, "volume_spare_bytes"); math.Abs(got-free) > free/10 {
			return fmt.Errorf("%g, and the disk has %g", got, free)
		}
		if free, got := float64(disk.Bavail)*float64(disk.Bsize), m.read(v, "volume_disk_free_bytes"); math.Abs(got-free) > free/10 {
			return fmt.Errorf("%g are free, and the disk has %g", got, free)
		}
		m.shows(v, figures{"volume_disk_size_bytes": exactly(int(disk.Blocks) * int(disk.Bsize))})
		m.checked.Store("weed_volume_spare_bytes", true)
		m.checked.Store("weed_volume_disk_free_bytes", true)
		return nil
	})
	state := func(name string) string { return fmt.Sprintf("volume_disk_state{dir=%q,state=%q}", v.Dir, name) }
	m.shows(v, figures{state("ok"): exactly(1), state("missing"): exactly(0)})
	m.shows(master, figures{"master_broken_disks": exactly(0)})
	if err := os.Rename(v.Dir, v.Dir+".away"); err != nil {
		m.Fatal(err)
	}
	m.shows(v, figures{state("ok"): exactly(0), state("missing"): exactly(1)})
	m.shows(master, figures{"master_broken_disks": exactly(1)})
}

// spoil changes a text in the logs of a volume server.
func spoil(v *Server, text string) {
	logs, _ := filepath.Glob(filepath.Join(v.Dir, "*.dat"))
	for _, name := range logs {
		if log, _ := os.ReadFile(name); bytes.Contains(log, []byte(text)) {
			if f, err := os.OpenFile(name, os.O_WRONLY, 0); err == nil {
				_, _ = f.WriteAt([]byte("?"), int64(bytes.Index(log, []byte(text))))
				_ = f.Close()
			}
		}
	}
}

func (m meter) damage() {
	c := New(m)
	master, v := c.StartMaster(), c.StartVolume("-scrubMBps=0")
	m.grow(master, 1, "count=1")
	var fids []string
	for _, text := range []string{"the first", "a sound one", "the second"} {
		fids = append(fids, m.must(201, Do("POST", master.URL("/submit"), text)).Field(m, "fid"))
	}
	spoil(v, "the first")
	spoil(v, "the second")
	m.times(2, 500, "GET", v.URL("/"+fids[0]), "")()
	m.times(1, 500, "GET", v.URL("/"+fids[2]), "")()
	m.shows(v, figures{"volume_damage_found_total": exactly(2), "volume_damaged_ranges": exactly(2), `volume_requests_total{class="5xx",operation="get"}`: exactly(3)})
	m.moves(v, figures{"volume_scrub_bytes_total": exactly(logBytes(v)), "volume_damage_found_total": exactly(2), "volume_damaged_ranges": exactly(0)},
		m.times(1, 200, "POST", v.URL(wire.PathVolumeScrub), ""))

	c.StartVolume()
	m.grow(master, 2, "count=1&replication=001")
	fid := m.must(201, Do("POST", master.URL("/submit?replication=001"), "it has a copy")).Field(m, "fid")
	spoil(v, "it has a copy")
	m.moves(v, figures{"volume_damage_mended_total": exactly(1), "volume_damaged_ranges": exactly(0)}, func() {
		WaitFor(m, "this copy is read", func() error { return Do("GET", v.URL("/"+fid), "").Want(200) })
	})
}

func (m meter) stores() {
	c := New(m)
	master, _, second := c.StartMaster(), c.StartFiler(), c.StartFiler()
	m.shows(master, figures{`master_store_warning{kind="different"}`: exactly(1), "master_store_warning": exactly(1)})
	second.Term()
	m.shows(master, figures{"master_store_warning": exactly(0)})
}

// startGroup starts a cluster of three `weed server -peers`. It returns their masters' ports, when all vote and have what the filers wrote at their start.
func (m meter) startGroup() (members []*Server) {
	secretFile := filepath.Join(m.TempDir(), "cluster.secret")
	if err := secret.Write(secretFile, secret.New()); err != nil {
		m.Fatal(err)
	}
	port := func(addr string) string {
		_, port, _ := net.SplitHostPort(addr)
		return port
	}
	peers, filers := []string{FreeAddr(m), FreeAddr(m), FreeAddr(m)}, []string{FreeAddr(m), FreeAddr(m), FreeAddr(m)}
	for i, peer := range peers {
		dir := m.TempDir()
		members = append(members, &Server{Addr: peer, Dir: filepath.Join(dir, "filer"), Process: Start(m, "server", "-dir="+dir, "-ip=127.0.0.1",
			"-peers="+strings.Join(peers, ","), "-secretFile="+secretFile, "-whiteList=127.0.0.1", "-pulseSeconds=1",
			"-master.port="+port(peer), "-volume.port="+port(FreeAddr(m)), "-filer", "-filer.port="+port(filers[i]))})
	}
	for _, filer := range filers {
		WaitFor(m, "the filer is ready", func() error { return Do("GET", "http://"+filer+"/readyz", "").Want(200) })
	}
	commits := 1.0
	for _, s := range members {
		commits = max(commits, m.read(s, "metadata_commits"))
	}
	for _, s := range members {
		m.shows(s, figures{"metadata_member_votes": exactly(3), "metadata_commits": {commits, math.Inf(1)}})
	}
	return members
}

// damageLast stops all members of a group, and starts the last with a damaged store. That member can't repair its store until the others are back.
func damageLast(t testing.TB, members []*Server) *Server {
	last := members[len(members)-1]
	last.Term()
	for _, s := range members[:len(members)-1] {
		s.Kill()
	}
	spoilStore(t, last, "namespace")
	last.Restart()
	return last
}

func (m meter) group() {
	members := m.startGroup()
	WaitFor(m, "one member leads", func() error {
		if got := m.read(members[0], "metadata_leader") + m.read(members[1], "metadata_leader") + m.read(members[2], "metadata_leader"); got != 1 {
			return fmt.Errorf("%g leaders", got)
		}
		m.checked.Store("weed_metadata_leader", true)
		return nil
	})
	m.shows(members[2], figures{"metadata_healthy": exactly(1), "metadata_repairs_total": exactly(0)})
	damaged := damageLast(m, members)
	m.shows(damaged, figures{"metadata_healthy": exactly(0), "metadata_leader": exactly(0), "metadata_member_votes": exactly(1),
		`metadata_member_votes{member="` + members[0].Addr + `"}`: exactly(0)})
	members[0].Restart()
	members[1].Restart()
	m.shows(damaged, figures{"metadata_repairs_total": exactly(1), "metadata_healthy": exactly(1)})
}

func (m meter) files() {
	c := New(m)
	c.StartMaster()
	v, f := c.StartVolume(), c.StartFiler("-maxMB=1")
	c.WaitWritable()
	large := strings.Repeat("x", 2<<20+5)
	m.moves(f, figures{
		`filer_requests_total{class="2xx",method="put"}`: exactly(3), `filer_requests_total{class="4xx",method="get"}`: exactly(2),
		`filer_requests_total{class="4xx",method="delete"}`: exactly(1),
		"filer_put_bytes_total":                             exactly(len(large) + 10), "filer_get_bytes_total": exactly(len(large) + 5 + 3),
	}, func() {
		m.must(201, Do("PUT", f.URL("/dir/large"), large))
		m.must(201, Do("PUT", f.URL("/dir/a"), "small"))
		m.must(201, Do("PUT", f.URL("/dir/b"), "small"))
		m.must(200, Do("GET", f.URL("/dir/large"), ""))
		m.must(200, Do("HEAD", f.URL("/dir/large"), ""))
		m.must(200, Do("GET", f.URL("/dir/a"), ""))
		m.must(206, Do("GET", f.URL("/dir/a"), "", "Range: bytes=0-2"))
		m.times(2, 404, "GET", f.URL("/missing"), "")()
		m.must(403, Do("DELETE", f.URL("/dir/a"), "", "Sec-Fetch-Site: cross-site"))
	})
	v.Kill()
	m.must(202, Do("DELETE", f.URL("/dir?recursive=true"), ""))
	m.shows(f, figures{"filer_swept_total": exactly(3), "filer_chunks_to_delete": exactly(5), "filer_chunks_deleted_total": exactly(0)})
	v.Restart()
	m.shows(f, figures{"filer_chunks_to_delete": exactly(0), "filer_chunks_deleted_total": exactly(5)})

	// The shortest time to live is a minute, so the entry is loaded with a time that is nearly over.
	loads := 0
	WaitFor(m, "the entry is there", func() error { // on a busy machine it may expire before that is seen
		loads++
		m.must(200, Do("POST", f.URL("/.weed/entries"), fmt.Sprintf(`{"FullPath":"/old","Mode":420,"Expires":%d}`+"\n", time.Now().Unix()+2)))
		return Do("GET", f.URL("/old"), "").Want(200)
	})
	WaitFor(m, "the entry expires", func() error { return Do("GET", f.URL("/old"), "").Want(404) })
	m.shows(f, figures{"filer_expired_total": {1, float64(loads)}, "filer_store_damaged": exactly(0)})

	f.Term()
	spoilStore(m, f, "namespace")
	f.Restart()
	m.shows(f, figures{"filer_store_damaged": exactly(1)})
}

func (m meter) buckets() {
	s := start{command: "server", flags: []string{"-filer", "-s3.lifecycleDay=1s"}, keyIn: "config"}.run(m.T)
	f := &Server{Addr: s.filer} // which shows the gateway's figures, too
	WaitFor(m, "the master assigns", func() error { return Do("GET", s.master.URL("/dir/assign"), "").Want(200) })
	askSigned(m.T, "PUT", s.gateway, "/photos", "")
	askSigned(m.T, "PUT", s.gateway, "/films", "")
	content := strings.Repeat("x", 70_000)
	for range 2 {
		askSigned(m.T, "PUT", s.gateway, "/photos/a", content)
	}
	for range 3 {
		askSigned(m.T, "GET", s.gateway, "/photos/a", "")
	}
	askSigned(m.T, "HEAD", s.gateway, "/photos/a", "")
	m.times(4, 403, "PUT", "http://"+s.gateway+"/films/a", "refused")()
	m.times(5, 401, "GET", f.URL("/buckets/photos/a"), "", "Authorization: Bearer TESTER:wrong")()
	m.shows(f, figures{
		`s3_requests_total{class="2xx",method="put"}`: exactly(4), `s3_requests_total{class="2xx",method="get"}`: exactly(3),
		`s3_requests_total{class="2xx",method="head"}`: exactly(1), `s3_requests_total{class="4xx",method="put"}`: exactly(4),
		`s3_bucket_requests_total{bucket="photos"}`: exactly(6), `s3_bucket_requests_total{bucket="films"}`: exactly(4),
		`s3_bucket_bytes_total{bucket="photos",direction="in"}`: exactly(2 * len(content)), `s3_bucket_bytes_total{bucket="films",direction="in"}`: exactly(0),
		`s3_bucket_bytes_total{bucket="photos",direction="out"}`: exactly(3 * len(content)),
		"filer_put_bytes_total":                                  exactly(2 * len(content)), "filer_get_bytes_total": exactly(3 * len(content)),
		"wrong_logins_total": exactly(5), `request_seconds_count{kind="write",server="s3"}`: exactly(8),
	})
	m.shows(f, figures{"s3_lifecycle_lag_seconds": exactly(0)})
	askSigned(m.T, "PUT", s.gateway, "/photos?lifecycle",
		"<LifecycleConfiguration><Rule><Status>Enabled</Status><Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>")
	m.shows(f, figures{`s3_lifecycle_removed_total{kind="current"}`: exactly(1), "s3_lifecycle_lag_seconds": {1e-6, 5}})
}

// pausing is a body that pauses after its first byte.
type pausing time.Duration

func (p pausing) Read([]byte) (int, error) {
	<-time.After(time.Duration(p))
	return 0, io.EOF
}

func (m meter) time() {
	c := New(m)
	master, v, f := c.StartMaster(), c.StartVolume(), c.StartFiler()
	c.WaitWritable()
	fid := m.must(200, Do("GET", master.URL("/dir/assign"), "")).Field(m, "fid")
	for name, at := range map[string]struct {
		*Server
		path string
	}{"volume": {v, "/" + fid}, "filer": {f, "/a"}, "master": {master, "/submit"}} {
		// The pause begins when the request is sent, and a busy server may notice that later.
		WaitFor(m, "a slow request is measured and logged", func() error {
			sum := `request_seconds_sum{kind="write",server="` + name + `"}`
			before := m.read(at.Server, sum)
			body := io.MultiReader(strings.NewReader("a"), pausing(1100*time.Millisecond), strings.NewReader("b"))
			m.must(201, DoStream("POST", at.URL(at.path), body, "X-Request-Id: slow-"+name))
			lines := strings.Split(at.Log(), "\n")
			if got := m.read(at.Server, sum) - before; got < 1 || !slices.ContainsFunc(lines, func(line string) bool {
				return strings.Contains(line, "slow request") && strings.Contains(line, "request=slow-"+name)
			}) {
				return fmt.Errorf("%s measured %g s", name, got)
			}
			return nil
		})
	}
	m.shows(f, figures{`request_seconds_sum{kind="write",server="filer"}`: {1, 2 * Patience.Seconds()}, `request_seconds_bucket{kind="write",server="filer",le="0.000125"}`: exactly(0)})
}

func (m meter) heartbeats() {
	c := New(m)
	master := c.StartMaster()
	m.shows(master, figures{"master_leading": exactly(1)})
	beat, sent := wire.Heartbeat{URL: FreeAddr(m), DataCenter: "dc", Rack: "rack", Incarnation: 1}, 0
	beat.PublicURL = beat.URL
	for beat.Sequence = 1; beat.Sequence <= 3; beat.Sequence++ {
		beat.Full = beat.Sequence == 1
		text, _ := json.Marshal(beat)
		m.must(200, Do("POST", master.URL(wire.PathHeartbeat), string(text), "Content-Type: application/json"))
		sent += len(text)
	}
	m.shows(master, figures{"master_heartbeats_total": exactly(3), "master_full_heartbeats_total": exactly(1), "master_heartbeat_bytes_total": exactly(sent)})
}

func (m meter) masters() {
	c, began := New(m), time.Now()
	c.StartMasters(3)
	c.WaitMembers(c.Masters...)
	leader := c.WaitLeader(c.Masters...)
	gone, stays := c.Others(leader)[0], c.Others(leader)[1]
	m.shows(leader, figures{"master_leading": exactly(1), "master_member_votes": exactly(3), "master_member_missing_seconds": exactly(0)})
	m.shows(stays, figures{"master_leading": exactly(0)})
	gone.Kill()
	missing := `master_member_missing_seconds{master="` + gone.Addr + `"}`
	m.shows(leader, figures{missing: {2, Patience.Seconds()}, `master_member_missing_seconds{master="` + stays.Addr + `"}`: exactly(0)})
	if got, most := m.read(leader, missing), time.Since(began).Seconds(); got > most {
		m.Errorf("missing for %g s, want %g at most", got, most)
	}
}

func (m meter) copies() {
	c := New(m)
	master, first := c.StartMaster(), c.StartVolume()
	m.grow(master, 1, "count=1")
	second := c.StartVolume()
	m.grow(master, 2, "count=2&replication=001")
	m.shows(master, figures{"master_volumes": exactly(3), "master_volume_copies": exactly(5), "master_troubled_volumes": exactly(0), "master_copyings": exactly(0)})
	first.Kill()
	m.shows(master, figures{"master_servers": exactly(1), "master_down_servers": exactly(1), "master_volume_copies": exactly(2),
		`master_troubled_volumes{trouble="away"}`: exactly(1), `master_troubled_volumes{trouble="incomplete"}`: exactly(2)})
	first.Restart()
	m.shows(master, figures{"master_down_servers": exactly(0), "master_troubled_volumes": exactly(0)})
	m.shows(master, figures{"master_copyings": exactly(0)})

	second.Pause() // the copy can't end
	m.must(200, Do("POST", master.URL("/vol/move?volumeId=1&from="+first.Addr+"&to="+second.Addr), ""))
	m.shows(master, figures{"master_copyings": exactly(1)})
	second.Resume()
	m.shows(master, figures{"master_copyings": exactly(0)})
}

func (m meter) backups() {
	master, _ := New(m.T).StartServer()
	m.shows(master, figures{"master_backup_timestamp_seconds": exactly(0), "master_backup_interval_seconds": exactly(0)})
	began := time.Now().Unix()
	if run := Start(m.T, "backup", "-all", "-server="+master.Addr, "-to="+m.TempDir()); run.Wait() != 0 {
		m.Fatal(run.Log())
	}
	m.shows(master, figures{"master_backup_timestamp_seconds": {float64(began), float64(time.Now().Unix())}, "master_backup_interval_seconds": exactly(24 * 60 * 60)})
}
