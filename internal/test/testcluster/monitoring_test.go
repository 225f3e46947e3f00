//go:build integration

package testcluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"weed/internal/http/httpx"
	"weed/internal/test/need"
	"weed/internal/test/testcert"
	"weed/internal/wire"
	"weed/master"
)

// projectFile returns the text of one, by its path from the root.
func projectFile(t *testing.T, name string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", "..", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// namesIn returns what the group of a pattern matches, sorted, each once.
func namesIn(text, pattern string) (names []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		names = append(names, m[1])
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// startPrometheus returns what runs a query, and fails unless it has a result. Alerts fire at once.
// The group is another cluster than the servers, and the rules expect one cluster. So only the group's metrics of metadata, sites, events, shards, orphans, late scrubs and exposure are kept.
// Of the machine with -disks only weed_process_up is kept.
func startPrometheus(t *testing.T, binary, rules string, servers, group []*Server, machine *Server) (query func(string) error) {
	dir, address := t.TempDir(), FreeAddr(t)
	targets := func(servers []*Server) (list string) {
		for _, s := range servers {
			list += strconv.Quote(s.Addr) + ","
		}
		return "static_configs: [{targets: [" + list + "]}]"
	}
	cmd := exec.CommandContext(t.Context(), binary, "--config.file=config.yml", "--storage.tsdb.path=data", "--web.listen-address="+address)
	cmd.Dir = dir
	if err := errors.Join(
		os.WriteFile(filepath.Join(dir, "rules.yml"), []byte(regexp.MustCompile(`for: \w+`).ReplaceAllString(rules, "")), 0o600),
		os.WriteFile(filepath.Join(dir, "config.yml"), []byte("global: {scrape_interval: 1s, evaluation_interval: 500ms}\nrule_files: [rules.yml]\n"+
			"scrape_configs: [{job_name: weed, "+targets(servers)+"}, {job_name: group, "+targets(group)+
			", metric_relabel_configs: [{source_labels: [__name__], regex: weed_(metadata_|site_|s3_events_|s3_paused|master_exposed|master_missing_shards|master_unreadable_coded|master_orphans|volume_scrub_late|volume_disk_bad).*, action: keep}]}, "+
			"{job_name: machine, metrics_path: "+wire.PathMachineMetrics+", "+targets([]*Server{machine})+", metric_relabel_configs: [{source_labels: [__name__], regex: weed_process_up, action: keep}]}]"), 0o600),
		cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	return func(q string) error {
		if a := Do("GET", "http://"+address+"/api/v1/query?query="+url.QueryEscape(q), ""); !bytes.Contains(a.Body, []byte(`"value"`)) {
			return a.Err()
		}
		return nil
	}
}

func (x *eventSource) orderSite(order string) (result wire.SiteResult) {
	x.Helper()
	for lines := json.NewDecoder(bytes.NewReader(Do("POST", x.URL(wire.PathSites), order, testerLogin).Body)); !result.Done; {
		if err := lines.Decode(&result); err != nil || result.Failure != "" {
			x.Fatalf("%s: %v %s", order, err, result.Failure)
		}
	}
	return result
}

// startMirror mirrors a bucket to a second site, and returns that site.
func (x *eventSource) startMirror() *eventSource {
	other := x.startFullServer()
	key := other.orderSite(`{"do":"key","site":"a","accepts":["mirrored"]}`).Key
	x.orderSite(`{"do":"add","site":"b","endpoint":"http://` + other.gateway + `","key":"` + key + `"}`)
	askSigned(x.T, "PUT", x.gateway, "/mirrored", "")
	x.orderSite(`{"do":"mirror","site":"b","bucket":"mirrored"}`)
	WaitFor(x.T, "the mirror exists", func() error {
		if len(other.orderSite(`{"do":"status"}`).Buckets) == 0 {
			return errors.New("the other site has no link")
		}
		return nil
	})
	return other
}

// fillAside makes the mirror set 8 bytes aside, which is beyond its limit.
func (x *eventSource) fillAside(mirror *eventSource) {
	for _, content := range []string{"12345678", ""} {
		askSigned(x.T, "PUT", x.gateway, "/mirrored/replaced", content)
		WaitFor(x.T, "the mirror follows", func() error {
			if a := Do("GET", mirror.URL("/buckets/mirrored/replaced"), "", testerLogin); a.Status != 200 || string(a.Body) != content {
				return fmt.Errorf("it responds with %d and %q", a.Status, a.Body)
			}
			return nil
		})
	}
}

// startExposedMaster runs a master that believes that other machines can reach it. A process would have to listen beyond loopback for that.
func startExposedMaster(t *testing.T) *Server {
	address := FreeAddr(t)
	m, err := master.New(master.Config{Address: address, Bind: address, MetaDir: t.TempDir(), Guard: &httpx.Guard{Exposed: true}}, master.Deps{})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error)
	go func() { ended <- m.Run(t.Context()) }()
	t.Cleanup(func() { <-ended })
	return &Server{Addr: address}
}

// Every metric has a line in the manual and a panel, every panel has data, and every alert fires with its fault.
func TestMonitoring(t *testing.T) {
	t.Parallel()
	binary, rules, dashboard := need.Program(t, "prometheus"), projectFile(t, "deploy/monitoring/alerts.yml"), projectFile(t, "deploy/monitoring/dashboard.json")
	c, gateway := New(t), FreeAddr(t)
	_, port, _ := net.SplitHostPort(gateway)
	c.StartMasters(3)
	v := c.StartVolume("-max=20")
	certDir := t.TempDir()
	issue := func(daysLeft int) *testcert.Certificate {
		cert, err := testcert.WriteValid(certDir, time.Now().AddDate(0, 0, daysLeft-90), time.Now().AddDate(0, 0, daysLeft))
		if err != nil {
			t.Fatal(err)
		}
		return cert
	}
	cert := issue(15)
	_, websitePort, _ := net.SplitHostPort(FreeAddr(t))
	f := c.StartFiler("-s3", "-s3.port="+port, "-s3.buckets=photos",
		"-s3.website.port="+websitePort, "-s3.website.cert="+cert.CertFile, "-s3.website.key="+cert.KeyFile)
	until := func(status int, method, url, body string) {
		t.Helper()
		WaitFor(t, method+" "+url, func() error { return Do(method, url, body).Want(status) })
	}
	until(201, "PUT", f.URL("/a"), "content to damage")
	until(403, "GET", "http://"+gateway+"/photos/a", "")
	other := c.StartVolume("-max=1")
	until(200, "POST", c.Masters[0].URL("/vol/grow?count=1&replication=001"), "")
	until(200, "POST", c.Masters[0].URL(wire.PathBackupStatus), fmt.Sprintf(`{"time":%d}`, time.Now().Add(-2*time.Hour).Unix()))
	servers := append([]*Server{v, other, f}, c.Masters...)
	group := meter{t, new(sync.Map)}.startGroup()
	source := meter{t, new(sync.Map)}.startEventSource()
	mirror := source.startMirror()
	coded, holders := meter{t, new(sync.Map)}.startCoded()
	exposed := startExposedMaster(t)
	orphaned, longer := meter{t, new(sync.Map)}.startOlderCopy()
	scrubbed, neglect := meter{t, new(sync.Map)}.startScrubbed()
	machine := meter{t, new(sync.Map)}.startMachine(3)
	query := startPrometheus(t, binary, rules, servers, append(group[:3:3], source.Server, mirror.Server, coded, exposed, orphaned, scrubbed), machine.Server)

	for _, quoted := range namesIn(dashboard, `"expr": ("[^"]*")`) {
		expr, _ := strconv.Unquote(quoted)
		WaitFor(t, expr, func() error {
			Do("GET", "http://"+gateway+"/photos/a", "") // the bucket is made in the background
			return query(strings.ReplaceAll(expr, "$__rate_interval", "1m"))
		})
	}
	ofMachine, pages := machine.page(), ""
	for _, s := range slices.Concat(servers, group, []*Server{source.Server}) {
		pages += string(Do("GET", s.URL("/metrics"), "").Body)
	}
	wantMetricsTable(t, pages, ofMachine)
	metrics := namesIn(pages+ofMachine, `# TYPE (weed_\w+)`)
	for _, text := range []string{projectFile(t, "docs/reference/metrics.md"), dashboard} {
		if named := namesIn(text, `(weed_\w+?)(?:_bucket)?\b`); !slices.Equal(named, metrics) {
			t.Errorf("%.20s… has\n%v, and the servers\n%v", text, named, metrics)
		}
	}
	// Other programs fill this disk, so WeedDiskFills may be right already. It is tried with a disk that is full.
	WaitFor(t, "no alert fires", func() error {
		return query(`absent(ALERTS{alertname!~"WeedDiskFills|WeedServerErrors|WeedMetadataAtRisk"})`)
	})

	untried := namesIn(rules, `alert: (\w+)`)
	fire := func(names ...string) {
		t.Helper()
		for _, name := range names {
			WaitFor(t, name, func() error { return query(`ALERTS{alertstate="firing",alertname="` + name + `"}`) })
			untried = slices.DeleteFunc(untried, func(n string) bool { return n == name })
		}
	}
	fire("WeedMetadataAtRisk") // the embedded store has one copy, and a volume has two
	issue(13)
	fire("WeedCertificateExpires")
	issue(-1)
	fire("WeedCertificateExpired")
	issue(90)
	until(200, "POST", c.Masters[0].URL(wire.PathBackupStatus), `{"intervalSeconds":60}`)
	longer.Restart()
	machine.lose(3)
	if err := os.Rename(f.Dir, f.Dir+"-away"); err != nil {
		t.Fatal(err)
	}
	fire("WeedOrphanHasWrites", "WeedProcessDown", "WeedDirectoryBroken")
	if err := os.Rename(f.Dir+"-away", f.Dir); err != nil {
		t.Fatal(err)
	}
	machine.Kill()
	source.fillAside(mirror)
	mirror.orderSite(`{"do":"unlink","bucket":"mirrored"}`)
	holders[0].Term()
	until(200, "POST", exposed.URL(wire.PathS3KeyPut), `{"key": {"accessKey": "AK", "identity": "ann", "secret": "c2VhbGVk"}}`)
	fire("WeedBackupIsOld", "WeedShardsMissing", "WeedOpenToTheNetwork")
	holders[1].Term()
	source.overflow()
	fire("WeedEventTargetFails", "WeedEventQueueFills", "WeedEventsDropped", "WeedCodedVolumesUnreadable")
	source.pause("a test")
	damageLast(t, group)
	fire("WeedPaused", "WeedMirrorIsBehind", "WeedSetAsideFills")
	fire("WeedMetadataUnhealthy", "WeedMetadataNoLeader", "WeedMetadataMemberMissing")
	group[0].Restart()
	group[1].Restart()
	logs, _ := filepath.Glob(filepath.Join(v.Dir, "*.dat"))
	for _, name := range logs {
		if text, _ := os.ReadFile(name); bytes.Contains(text, []byte("to damage")) {
			_ = os.WriteFile(name, bytes.ReplaceAll(text, []byte("to damage"), []byte("is broken")), 0o600)
		}
	}
	other.Kill()
	WaitFor(t, "errors are counted", func() error {
		Do("GET", f.URL("/a"), "")
		return query(`rate(weed_volume_requests_total{class="5xx"}[1m]) > 0`)
	})
	fire("WeedDamage", "WeedServerErrors", "WeedNotScraped", "WeedVolumeServerDown", "WeedCopiesMissing")
	waitShown(t, c.Masters[0], "/ui/", "has damage in 1 volume")
	f.Term()
	spoilStore(t, f, "namespace")
	f.Restart()
	fire("WeedStoreDamaged", "WeedMetadataRepaired")
	v.Kill()
	other.Restart("-minFreeSpacePercent=99.99", "-dir="+other.Dir+","+filepath.Join(other.Dir, ".weed.id", "no directory"))
	WaitFor(t, "the disk is full", func() error { return query("weed_volume_spare_bytes == 0") })
	fire("WeedVolumesUnreadable", "WeedNoFreeSlots", "WeedDiskFills", "WeedDiskBroken")
	c.Masters[0].Kill()
	c.Masters[1].Kill()
	neglect(40 * 24 * time.Hour)
	if fire("WeedMasterMissing", "WeedNoLeader", "WeedScrubIsLate", "WeedDiskHasBadSectors"); len(untried) > 0 {
		t.Errorf("no fault for %v", untried)
	}
	c.Masters[2].Kill()
	WaitFor(t, "no master is scraped", func() error { return query("absent(weed_master_leading)") })
	WaitFor(t, "the rule holds without any master", func() error { return query(namesIn(rules, `WeedNoLeader\s+expr: (.*)`)[0]) })
}
