//go:build integration && long

package testcluster_test

import (
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/releases"
	"weed/internal/test/testcluster"
	"weed/internal/test/testproc"
)

// TestErasureBesideARelease runs a volume server of 0.2.0, which knows no shards.
func TestErasureBesideARelease(t *testing.T) {
	c := testcluster.New(t)
	master := c.StartMaster()
	for range 3 {
		c.StartVolume()
	}
	f := storeCodedFiles(t, c, "001")
	released := func(addr, dir string) *exec.Cmd {
		return exec.CommandContext(t.Context(), releases.Program(t, "0.2.0"), "volume", "-ip=127.0.0.1", "-port="+portIn(addr), "-dir="+dir, "-mserver="+master.Addr, "-pulseSeconds=1")
	}
	addr, dir := testcluster.FreeAddr(t), t.TempDir()
	old, err := testproc.Start(released(addr, dir))
	if err != nil {
		t.Fatal(err)
	}
	defer old.Kill()
	testcluster.WaitFor(t, "the old server is registered", func() error {
		return testcluster.Do(http.MethodGet, "http://"+addr+"/readyz", "").Want(http.StatusOK)
	})
	inShell(t, c, "erasure.set -volume="+f.volume+" auto", "is auto now")
	at := waitCoded(t, c.Volumes, f.volume, 2, 1) // four servers that hold shards would make it 3+1

	t.Log("a copy that is moved to the old server is a plain one")
	inShell(t, c, fmt.Sprintf("volume.move -volume=%s -from=%s -to=%s", f.volume, at.holder(1).Addr, addr), addr)
	if log := read(t, filepath.Join(dir, "cold_"+f.volume+".dat")); !strings.Contains(string(log), f.content["/d/23.bin"]) || files(t, dir, "*.shard") != nil {
		t.Errorf("the old server has %v", files(t, dir, "*"))
	}
	f.wantAll()

	parity := at.holder(2)
	parity.Term()
	if out, err := released(parity.Addr, parity.Dir).CombinedOutput(); err == nil || !strings.Contains(string(out), "newer version") {
		t.Errorf("the release with a directory that has a shard: %v\n%s", err, out)
	}
}

// 0.4.0 does not know compactions in place, and follows them by copying its log.
func TestEncodingBesideRelease040(t *testing.T) { encodeBeside(t, "0.4.0") }

func TestEncodingBesideRelease050(t *testing.T) { encodeBeside(t, "0.5.0") }

func TestEncodingBesideRelease060(t *testing.T) { encodeBeside(t, "0.6.0") }
