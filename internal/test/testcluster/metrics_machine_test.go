//go:build integration

package testcluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"weed/internal/test/freeport"
	"weed/internal/test/need"
	"weed/internal/wire"
)

// A scrapedMachine is a `weed server -disks`, as Prometheus sees it. Its Dir has the disks d1, d2 and so on.
type scrapedMachine struct {
	*Server
	t          *testing.T
	volumePort int
}

func (m meter) startMachine(disks int, flags ...string) scrapedMachine {
	port := freeport.Ports(m.T, 4)
	x := scrapedMachine{&Server{Addr: fmt.Sprint("127.0.0.1:", port), Dir: m.TempDir()}, m.T, freeport.Ports(m.T, disks)}
	x.Process = Start(m, append([]string{"server", fmt.Sprintf("-disks=%s/d{1...%d}", x.Dir, disks), "-disks.sameDevice", "-pulseSeconds=1", "-volume.max=20",
		fmt.Sprint("-master.port=", port), fmt.Sprint("-volume.port=", x.volumePort)}, flags...)...)
	WaitFor(m, "the machine is whole", func() error { return Do("GET", x.URL("/cluster/synced"), "").Want(200) })
	return x
}

func (x scrapedMachine) disk(n int) string { return filepath.Join(x.Dir, fmt.Sprint("d", n)) }

func (x scrapedMachine) page(headers ...string) string {
	return string(Do("GET", x.URL(wire.PathMachineMetrics), "", headers...).Body)
}

// lose leaves an empty directory in the place of a disk.
func (x scrapedMachine) lose(n int) {
	if err := errors.Join(os.Rename(x.disk(n), filepath.Join(x.t.TempDir(), "away")), os.Mkdir(x.disk(n), 0o755)); err != nil {
		x.t.Fatal(err)
	}
}

func (x scrapedMachine) awaitSeries(series string, headers ...string) {
	x.t.Helper()
	WaitFor(x.t, series, func() error {
		if page := x.page(headers...); !strings.Contains(page, "\n"+series) {
			return fmt.Errorf("%.300s", page)
		}
		return nil
	})
}

// awaitAlerts waits for a page with which exactly some of the alerts that match a pattern fire, if the page stays the same for 35 minutes.
func (x scrapedMachine) awaitAlerts(pattern string, names ...string) {
	x.t.Helper()
	type object = map[string]any
	promtool, file := need.Program(x.t, "promtool"), filepath.Join(x.t.TempDir(), "test.yml")
	rules, _ := filepath.Abs("../../../deploy/monitoring/alerts.yml")
	var firing []object
	for _, name := range names {
		firing = append(firing, object{"labels": fmt.Sprintf("{alertname=%q}", name), "value": 1})
	}
	WaitFor(x.t, fmt.Sprint("the alerts are ", names), func() error {
		var series []object
		for line := range strings.Lines(x.page()) {
			if at := strings.LastIndexByte(line, ' '); strings.HasPrefix(line, "weed_") && !strings.Contains(line, "_bucket{") {
				series = append(series, object{"series": line[:at], "values": strings.TrimSpace(line[at:]) + "+0x35"})
			}
		}
		if len(series) == 0 {
			return errors.New("the page has no metrics")
		}
		// Other programs fill this disk, so WeedDiskFills may be right.
		query := fmt.Sprintf(`group by (alertname) (ALERTS{alertstate="firing",alertname=~%q,alertname!="WeedDiskFills"})`, pattern)
		text, _ := json.Marshal(object{"rule_files": []string{rules}, "tests": []object{{"interval": "1m", "input_series": series,
			"promql_expr_test": []object{{"expr": query, "eval_time": "35m", "exp_samples": firing}}}}})
		if err := os.WriteFile(file, text, 0o600); err != nil {
			return err
		}
		if out, err := exec.Command(promtool, "test", "rules", file).CombinedOutput(); err != nil {
			return fmt.Errorf("%w: %.2000s", err, out)
		}
		return nil
	})
}

// machine gives the shipped alerts the one page of a machine with -disks: while it is healthy, and after each of its faults.
func (m meter) machine() {
	_, filerPort, _ := net.SplitHostPort(FreeAddr(m))
	x := m.startMachine(4, "-filer", "-filer.port="+filerPort)
	lastVolume := fmt.Sprintf(`weed_process_up{disk=%q,kind="volume",port="%d"} `, x.disk(4), x.volumePort+3)
	x.awaitSeries(lastVolume + "1")
	x.awaitSeries(fmt.Sprintf(`weed_metadata_healthy{disk=%q,`, x.disk(3)))
	x.awaitSeries(`weed_filer_put_bytes_total{port="` + filerPort + `"}`)
	x.awaitAlerts(".*")

	const ofDisks = "WeedDi.*Broken|WeedProcessDown|Weed.*NoLeader"
	probe := filepath.Join(x.disk(4), ".weed.probe")
	WaitFor(m, "the last disk fails", func() error { return errors.Join(os.RemoveAll(probe), os.Mkdir(probe, 0o755)) })
	x.awaitAlerts(ofDisks, "WeedDiskBroken")

	x.lose(4) // its volume server is stopped, and reports nothing any more
	x.awaitSeries(lastVolume + "0")
	x.awaitAlerts(ofDisks, "WeedDirectoryBroken", "WeedProcessDown")
	m.checked.Store("weed_process_up", true)

	x.Term()
	x.lose(1)
	x.lose(2)
	x.Restart()
	x.awaitAlerts("Weed.*NoLeader", "WeedMetadataNoLeader", "WeedNoLeader")
}

// The page of a machine shows nobody more than the pages of its processes do.
func TestMachineMetricsNeedTheSameRights(t *testing.T) {
	t.Parallel()
	m, identities := meter{t, new(sync.Map)}, filepath.Join(t.TempDir(), "identities.json")
	if err := os.WriteFile(identities, []byte(`{"identities": [
		{"name": "tester", "credentials": [{"accessKey": "TESTER", "secretKey": "secret"}], "actions": ["Admin"]},
		{"name": "reader", "credentials": [{"accessKey": "READER", "secretKey": "secret"}], "actions": ["Read:photos"]},
		{"name": "monitor", "credentials": [{"accessKey": "MONITOR", "secretKey": "secret"}], "actions": ["Monitor"]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	const reader, monitor = "Authorization: Bearer READER:secret", "Authorization: Bearer MONITOR:secret"
	gateway := FreeAddr(t)
	_, port, _ := net.SplitHostPort(gateway)
	x := m.startMachine(3, "-s3", "-s3.port="+port, "-s3.config="+identities)
	gatewayIsUp := `weed_process_up{disk="",kind="s3",port="` + port + `"} 1`
	WaitFor(t, "the gateway is ready", func() error { return Do("GET", "http://"+gateway+"/readyz", "").Want(200) })
	askSigned(t, "PUT", gateway, "/photos", "")
	askSigned(t, "PUT", gateway, "/photos/a", "")
	x.awaitSeries(gatewayIsUp)
	for _, headers := range [][]string{nil, {reader}} {
		if strings.Contains(x.page(headers...), `bucket="photos"`) {
			t.Errorf("%v gets the names of buckets", headers)
		}
	}

	x.Term()
	x.Restart("-closed")
	x.awaitSeries(gatewayIsUp, monitor)
	WaitFor(t, "the gateway is ready", func() error { return Do("GET", "http://"+gateway+"/readyz", "").Want(200) })
	askSigned(t, "PUT", gateway, "/photos/a", "")
	x.awaitSeries(`weed_s3_bucket_requests_total{bucket="photos"`, monitor)
	for _, path := range []string{wire.PathMachineMetrics, wire.PathMachineMetrics + "?own"} {
		m.must(401, Do("GET", x.URL(path), ""))
		m.must(403, Do("GET", x.URL(path), "", reader))
	}
}
