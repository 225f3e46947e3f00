//go:build integration

package testcluster_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weed/client"
	"weed/internal/test/testcluster"
)

// shell runs a script, and wants an exit code and parts of the output. Runs of blanks count as one blank.
func (o *erasureOperator) shell(script string, code int, parts ...string) string {
	o.Helper()
	args := []string{"shell", "-master=" + o.c.Masters[0].Addr, "-c", strings.ReplaceAll(script, "ID", fmt.Sprint(o.id))}
	if o.filer != "" { // in an open store, only a filer that is named gets a key
		args = append(args, "-filer="+o.filer)
	}
	out, got := weed(o.T, args...)
	o.Logf("%s\n%s", script, out)
	if got != code {
		o.Fatalf("%s: exit code %d, want %d", script, got, code)
	}
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(out), " "), part) {
			o.Fatalf("%s: the output lacks %q", script, part)
		}
	}
	return out
}

func (o *erasureOperator) serverAt(address string) *testcluster.Server {
	return o.c.Volumes[slices.IndexFunc(o.c.Volumes, func(s *testcluster.Server) bool { return s.Addr == address })]
}

// awaitMargin waits until the masters have noticed a loss.
func (o *erasureOperator) awaitMargin(margin int) {
	o.Helper()
	testcluster.WaitFor(o, fmt.Sprint("the margin is ", margin), func() error {
		status, err := o.client.Erasure(o.Context(), o.id)
		if err == nil && status.Volumes[0].Margin != margin {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
}

// logAndShardBytes returns what the logs and shards take on the disks.
func (o *erasureOperator) logAndShardBytes() (sum int64) {
	for _, server := range o.c.Volumes {
		for _, name := range append(files(o.T, server.Dir, "*.shard"), files(o.T, server.Dir, "*.dat")...) {
			if info, err := os.Stat(filepath.Join(server.Dir, name)); err == nil {
				sum += info.Size()
			}
		}
	}
	return sum
}

// halfOfFreeSpace returns the flag with which a volume server may use only half of the free space.
func halfOfFreeSpace(t *testing.T) string {
	var fs syscall.Statfs_t
	if err := syscall.Statfs(t.TempDir(), &fs); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("-minFreeSpacePercent=%.2f", 50*float64(fs.Bavail)/float64(fs.Blocks))
}

// leaveMembersOnly moves the shards of 2+1 among four servers, until the two members hold only one shard.
func (o *erasureOperator) leaveMembersOnly(kept int, v client.ErasureVolume) client.ErasureVolume {
	shardOn := func(server string) int {
		return slices.IndexFunc(v.Shards, func(s client.ErasureShard) bool { return s.Server == server })
	}
	moveToSpare := func(shard int) {
		if shard < 0 {
			return
		}
		spare := o.c.Volumes[slices.IndexFunc(o.c.Volumes, func(s *testcluster.Server) bool { return shardOn(s.Addr) < 0 })].Addr
		o.shell(fmt.Sprintf("erasure.move -volume=ID -shard=%d -to=%s", shard, spare), 0, "is on "+spare)
		v = o.await(client.ErasureCoded, "2+1", 2)
	}
	first, second := v.Members[0], v.Members[1]
	if shardOn(first) != kept {
		moveToSpare(shardOn(first))
		moveToSpare(kept)
	}
	moveToSpare(shardOn(second))
	return v
}

// TestErasureInTheShell encodes a volume, balances its shards, loses too many of them, and gives up the lost blobs.
// The balance follows the free space of a disk that other tests fill, so each case names the shard that survives.
func TestErasureInTheShell(t *testing.T) {
	t.Parallel()
	t.Run("a data shard survives", func(t *testing.T) { giveUpInTheShell(t, 0, "1 lost blob", 2) })
	// An empty volume returns to the one copy that it began with.
	t.Run("the parity survives", func(t *testing.T) { giveUpInTheShell(t, 2, "13 lost blobs", 1) })
}

func giveUpInTheShell(t *testing.T, kept int, deleted string, copies int) {
	o := startErasureOperator(t, 3, nil, []string{halfOfFreeSpace(t)})
	gateway := testcluster.FreeAddr(t)
	filer := o.c.StartFiler("-collection=cold", "-s3", "-s3.port="+portIn(gateway), "-s3.config="+s3Config(t))
	o.filer = filer.Addr
	hold := func(bucket, status string) {
		wantAnswer(t, s3Do(gateway, http.MethodPut, "/"+bucket+"/k?legal-hold", "<LegalHold><Status>"+status+"</Status></LegalHold>"), http.StatusOK, "")
	}
	for bucket, content := range map[string]string{"vault": noise(300 << 10), "empty": ""} {
		testcluster.WaitFor(t, "a bucket with object lock", func() error {
			return s3Do(gateway, http.MethodPut, "/"+bucket, "", "X-Amz-Bucket-Object-Lock-Enabled: true").Want(http.StatusOK)
		})
		wantAnswer(t, s3Do(gateway, http.MethodPut, "/"+bucket+"/k", content), http.StatusOK, "")
	}
	hold("empty", "ON") // which has no chunk in the volume
	o.shell("erasure.status", 0, "Default policy: off", "7 days", "No volume is erasure-coded")
	o.shell("erasure.set -volume=ID 4+2", 1, "4+2 needs 6 volume servers")
	o.shell("erasure.giveup -yes -volume=ID", 1, "is not erasure-coded")
	o.shell("erasure.set -volume=ID auto", 0, "The masters encode the volume now")
	v := o.await(client.ErasureCoded, "2+1", 2)
	o.shell("erasure.status ID; volume.list; server.list; volume.check -scrub; volume.balance", 0,
		"auto coded 2+1 3/3 1 -", "0 data "+v.Shards[0].Server, "0 B coded 2+1 ", "IN SHARDS", "identical", "evenly")
	var collections []struct{ Writable, DiskBytes int64 }
	if err := json.Unmarshal([]byte(o.shell("collection.list -json", 0)), &collections); err != nil {
		t.Fatal(err)
	}
	if got, want := collections[0], o.logAndShardBytes(); got.Writable != 0 || got.DiskBytes < want*95/100 || got.DiskBytes > want*105/100 {
		t.Errorf("%+v, and the files have %d bytes", got, want)
	}

	t.Log("a much larger server gets one shard, and no more")
	large := o.c.StartVolume("-minFreeSpacePercent=0")
	testcluster.WaitFor(t, "a move is planned", func() error {
		if moves, err := o.client.PlanShardBalance(t.Context()); len(moves) != 1 || moves[0].To != large.Addr {
			return fmt.Errorf("%+v, %w", moves, err)
		}
		return nil
	})
	o.shell("volume.balance -dry", 0, "VOLUME SHARD FROM TO")
	o.shell("volume.balance", 0, "1 shard moved")
	v = o.await(client.ErasureCoded, "2+1", 2)
	if moves, err := o.client.PlanShardBalance(t.Context()); err != nil || len(moves) > 0 {
		t.Errorf("after the balance: %+v, %v", moves, err)
	}

	t.Log("two holders without the index are lost")
	v = o.leaveMembersOnly(kept, v)
	others := slices.DeleteFunc(slices.Clone(v.Shards), func(s client.ErasureShard) bool { return slices.Contains(v.Members, s.Server) })
	o.serverAt(others[0].Server).Term()
	o.awaitMargin(0)
	o.shell("erasure.status; volume.list", 0, "2/3 0", "that are down: "+others[0].Server, "coded 2+1: 1 shard missing")
	o.shell("volume.check", 1, fmt.Sprintf("lacks shard %d (%s down)", others[0].Number, others[0].Server))
	o.shell("erasure.giveup -yes -volume=ID", 1, "has enough shards")
	o.serverAt(others[1].Server).Term()
	o.awaitMargin(-1)
	o.shell("erasure.giveup -volume=ID", 1, "fs.verify lists", "add -yes")
	listed := o.shell("volume.fsck", 1)

	t.Log("a locked version needs the names of the lost servers")
	hold("vault", "ON")
	giveUp := "erasure.giveup -yes -volume=ID"
	o.shell(giveUp, 1, "locked versions in the volume: vault.", "nothing was deleted", "-lost=")
	o.shell(giveUp+" -lost="+others[0].Server, 1, "nothing was deleted")
	o.shell(giveUp+" -lost="+others[0].Server+","+others[1].Server+","+v.Members[0], 1, "is not down")
	filer.Term()
	o.shell(giveUp, 1, "may hold locked versions", "nothing was deleted")
	o.shell(giveUp+" -lost="+others[0].Server+","+others[1].Server, 0, deleted+" of volume "+fmt.Sprint(o.id)+" deleted")
	for fid, want := range o.blobs {
		a := testcluster.Do(http.MethodGet, "http://"+v.Members[0]+"/"+fid, "")
		lost := strings.Contains(listed, fid[:len(fid)-8]) // the cookie of a lost blob is unknown
		if lost && a.Status != http.StatusNotFound || !lost && string(a.Body) != want {
			t.Errorf("%s: listed as lost: %t, and now status %d", fid, lost, a.Status)
		}
	}
	testcluster.WaitFor(t, "the vacuum has turned the rest into copies", func() error {
		status, err := o.client.Erasure(t.Context(), o.id)
		if err == nil && (status.Volumes[0].Margin != copies-1 || len(status.Volumes[0].Members) != copies || len(status.Volumes[0].Shards) > 0) {
			err = fmt.Errorf("%+v", status)
		}
		return err
	})
}
