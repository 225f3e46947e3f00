package backup

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weed/client"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/raw"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/wire"
	"weed/storage/record"
)

const testDisks, testVolumes = 3, 6

func logOf(id int) []byte {
	var r record.Encoded
	data := bytes.Repeat([]byte{byte(id)}, 1000*id)
	_ = r.EncodePut(record.Version3, &record.Needle{Key: 1, Data: data, Checksum: record.Checksum(data)})
	r.Stamp(1 << 20)
	return r.AppendTo(record.Superblock{Version: record.Version3}.AppendBinary(nil))
}

// clusterOfDisks is one server with several disks. onRead comes before each read of records.
func clusterOfDisks(t *testing.T, onRead func(r *http.Request, disk int), outOfSync ...int) *Cluster {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		number := func(name string) int { n, _ := strconv.Atoi(r.FormValue(name)); return n }
		switch log := logOf(number("volumeId")); r.URL.Path {
		case "/vol/status":
			var all []string
			for id := 1; id <= testVolumes; id++ {
				all = append(all, fmt.Sprintf(`{"Id":%d,"Disk":%d,"Members":[%q]}`, id, id%testDisks, r.Host))
			}
			fmt.Fprintf(w, `{"Volumes":{"DataCenters":{"a":{"b":{%q:[%s]}}}}}`, r.Host, strings.Join(all, ","))
		case wire.PathReplicationStatus:
			inSync := !slices.Contains(outOfSync, number("volumeId"))
			_ = json.NewEncoder(w).Encode(wire.ReplicationStatus{Role: "primary", InSync: inSync, Committed: int64(len(log)), Generation: "0"})
		case wire.PathVolumeLog:
			if number("offset") > 0 {
				onRead(r, number("volumeId")%testDisks)
			}
			_, _ = w.Write(log[number("offset"):][:number("length")])
		default:
			_ = json.NewEncoder(w).Encode(wire.Records{Cluster: "000102030405060708090a0b0c0d0e0f"})
		}
	}))
	t.Cleanup(server.Close)
	c, err := Connect(client.Config{Masters: []string{server.Listener.Addr().String()}})
	check(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestBackupReadsAllDisksAtOnce(t *testing.T) {
	var disks [testDisks]sync.Mutex
	var reads atomic.Int64
	all := make(chan struct{})
	c := clusterOfDisks(t, func(r *http.Request, disk int) {
		if !disks[disk].TryLock() {
			t.Errorf("disk %d is read twice at once", disk)
			return
		}
		defer disks[disk].Unlock()
		if reads.Add(1) == testDisks {
			close(all)
		}
		select {
		case <-all:
		case <-r.Context().Done():
			t.Errorf("no other disk is read while disk %d is busy", disk)
		}
	})
	to := &repo.Repo{Target: target.Dir(t.TempDir())}
	result, err := c.Backup(t.Context(), to, Options{})
	check(t, err)
	for id := 1; id <= testVolumes; id++ {
		v := &result.Point.Volumes[id-1]
		segments, err := to.Segments(t.Context(), v.Log)
		check(t, err)
		if saved, err := io.ReadAll(to.NewReader(t.Context(), segments, 0)); err != nil || !bytes.Equal(slices.Concat(v.Head, saved), logOf(id)) {
			t.Errorf("volume %d is saved as %d other bytes: %v", id, len(saved), err)
		}
	}
}

func TestBackupKnowsOfLostFiles(t *testing.T) {
	for count, isLoss := range map[string]bool{"0": false, "12": true} {
		var j job
		check(t, j.noteRow(kv.Write{Table: kv.Settings, Key: raw.SettingLost, Value: []byte("revision" + count)}))
		if j.knowsOfLoss != isLoss {
			t.Errorf("with %s lost files: %v", count, j.knowsOfLoss)
		}
	}
}

// After a return to a snapshot, a log has other records at the same offsets. A draft may have been saved without its tail.
func TestALogOfTheSameLengthIsNoProof(t *testing.T) {
	ctx, to := t.Context(), &repo.Repo{Target: target.Dir(t.TempDir())}
	run, err := to.Begin(ctx, "000102030405060708090a0b0c0d0e0f", false)
	check(t, err)
	other, err := run.Put(ctx, putRecord(1, 1000))
	check(t, err)
	log, err := run.Chain(ctx, []repo.Segment{other})
	check(t, err)
	run.Draft.Volumes = []repo.Volume{{ID: 1, Generation: "0", Head: logOf(1)[:record.SuperblockSize], Log: log}}
	check(t, run.Save(ctx))
	result, err := clusterOfDisks(t, func(*http.Request, int) {}).Backup(ctx, to, Options{})
	check(t, err)
	if segments, err := to.Segments(ctx, result.Point.Volumes[0].Log); err != nil || segments[0].Ref == other.Ref {
		t.Errorf("the point has the records from before the return: %v", err)
	}
}
