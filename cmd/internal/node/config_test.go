package node

import (
	"log/slog"
	"net/netip"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/internal/disk/vfs"
	"weed/internal/http/httpx"
	"weed/storage"
	"weed/takeover/view"
	"weed/volume"
)

// TestVolumeConfig checks that every flag arrives in its field.
func TestVolumeConfig(t *testing.T) {
	var (
		common nodeFlags
		own    volumeFlags
	)
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	common.register(flags)
	common.registerHTTP(flags)
	own.register(flags, "")
	if err := flags.Parse(strings.Fields("--ip=10.0.0.1 --ip.bind=0.0.0.0 --port=8081 --publicUrl=files.example.org:80 --max=7,0" +
		" --dataCenter=dc1 --rack=r1 --fsync=interval --fileSizeLimitMB=16 --concurrentUploadLimitMB=32 --minFreeSpacePercent=2.5" +
		" --read.redirect=false --scrubMBps=5 --compactionMBps=3 --pulseSeconds=2 --idleTimeout=7 --whiteList=10.0.0.0/8 --allowedOrigins=https://a.example")); err != nil {
		t.Fatal(err)
	}
	n, err := common.parse()
	if err != nil {
		t.Fatal(err)
	}
	got, err := own.config(n, "a,/b/", []string{"m:1", "n:2"})
	if err != nil {
		t.Fatal(err)
	}
	if n.guardOf("volume").Listed(netip.MustParseAddr("192.0.2.1")) || n.guardOf("volume").Origins.Share("https://a.example") == nil {
		t.Error("-whiteList or -allowedOrigins is lost")
	}
	want := volume.Config{
		Bind: "0.0.0.0:8081", URL: "10.0.0.1:8081", PublicURL: "files.example.org:80",
		Dirs:    []storage.Directory{{Path: "a", MaxVolumes: 7}, {Path: "/b", MaxVolumes: 0}},
		Masters: []string{"m:1", "n:2"}, DataCenter: "dc1", Rack: "r1", Fsync: storage.SyncInterval,
		FileSizeLimitBytes: 16 << 20, UploadBudgetBytes: 32 << 20, MinFreePercent: 2.5, ScrubBytesPerSecond: 5 << 20,
		CompactBytesPerSecond: 3 << 20, FS: view.FS{FS: vfs.OS, Dirs: []string{"a", "/b/"}},
		Pulse: 2e9, IdleTimeout: 7e9,
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got\n%+v\nwant\n%+v", got, want)
	}
}

// TestMasterConfig checks that every flag arrives in its field.
func TestMasterConfig(t *testing.T) {
	var (
		common = nodeFlags{version: "v1"}
		own    masterFlags
	)
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	common.register(flags)
	common.registerHTTP(flags)
	own.register(flags, "", "default", "")
	if err := flags.Parse(strings.Fields("--ip=[::1] --ip.bind=127.0.0.1 --port=9334 --mdir=m --volumeSizeLimitMB=100 --defaultReplication=110 --idleTimeout=7 --repairDelay=90s --garbageThreshold=0.4")); err != nil {
		t.Fatal(err)
	}
	n, err := common.parse()
	if err != nil {
		t.Fatal(err)
	}
	got, err := own.config(n)
	if err != nil {
		t.Fatal(err)
	}
	if got.Address != "[::1]:9334" || got.Bind != "127.0.0.1:9334" || got.MetaDir != "m" || got.VolumeSizeLimitBytes != 100<<20 ||
		got.DefaultReplication.String() != "110" || got.Pulse != 5e9 || got.IdleTimeout != 7e9 || got.RepairDelay != 90e9 || got.GarbageThreshold != 0.4 || n.guardOf("master").Origins == nil || got.Version != "v1" {
		t.Errorf("got %+v", got)
	}
}

func TestSetWithPrefix(t *testing.T) {
	flags := Server("", &cobra.Command{}).Flags()
	if err := flags.Parse([]string{"--filer.port=1", "--volume.max=3", "--filer.maxMB=2"}); err != nil {
		t.Fatal(err)
	}
	if names := setWithPrefix(flags, "filer."); strings.Join(names, " ") != "filer.maxMB filer.port" {
		t.Errorf("%q", names)
	}
}

// TestWhiteListOfServer: the halves of a `weed server` may always talk to each other, whatever -ip looks like.
func TestWhiteListOfServer(t *testing.T) {
	for ip, want := range map[string]string{"[::1]": "::1", "127.0.0.1": "127.0.0.1", "localhost": "127.0.0.1"} {
		f := nodeFlags{ip: ip, whiteList: "10.0.0.0/8"}
		f.listSelf()
		guard, err := httpx.ParseGuard(f.whiteList)
		if err != nil || !guard.Listed(netip.MustParseAddr(want)) || guard.Listed(netip.MustParseAddr("198.51.100.1")) {
			t.Errorf("-ip=%s: %q, %v", ip, f.whiteList, err)
		}
	}
	var f nodeFlags
	if f.listSelf(); f.whiteList != "" {
		t.Errorf("everybody may, and %q is listed", f.whiteList)
	}
}

func TestWarnUnreachable(t *testing.T) {
	own := []netip.Addr{netip.MustParseAddr("127.0.0.1"), netip.MustParseAddr("198.51.100.7"), netip.MustParseAddr("2001:db8::7")}
	for _, c := range []struct {
		ip, bind string
		own      []netip.Addr
		want     string
	}{
		{"127.0.0.1", "0.0.0.0", own, "set -ip to an address that they can reach advertised=127.0.0.1 addresses=198.51.100.7,2001:db8::7"},
		{"localhost", "::", own, "advertised=localhost"},
		{"::1", "198.51.100.7", own, "advertised=::1"},
		{"127.0.0.1", "", own, ""},
		{"127.0.0.1", "127.0.0.2", own, ""},
		{"198.51.100.7", "0.0.0.0", own, ""},
		{"store-1", "0.0.0.0", own, ""},
		{"127.0.0.1", "0.0.0.0", own[:1], ""}, // nobody else can reach this machine at all
	} {
		var log strings.Builder
		warnUnreachable(slog.New(slog.NewTextHandler(&log, nil)), c.ip, c.bind, c.own)
		got := strings.ReplaceAll(log.String(), `"`, "")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("-ip=%s -ip.bind=%s: %q, want %q", c.ip, c.bind, got, c.want)
		}
	}
}
