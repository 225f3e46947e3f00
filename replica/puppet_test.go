package replica

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/replication"
	"weed/storage"
	"weed/storage/record"
)

// puppet is a Decider that does what a test says.
type puppet struct {
	v     *Volume
	log   *puppetLog
	calls int          // of do
	keys  atomic.Int64 // that putAll has used

	mu        sync.Mutex // guards the rest
	accepts   error
	puts      error
	stale     bool
	persisted int64 // up to where all is durable
	failed    error
	idle      int
	moved     chan struct{} // closed at the next change
}

// puppetLog is what a puppet does to the log of its volume, in turns.
type puppetLog struct {
	*storage.Log
	v *Volume
}

func (l *puppetLog) Length() int64      { return l.End() }
func (l *puppetLog) Waiting() bool      { return l.v.waits() }
func (l *puppetLog) Commit(to int64)    { l.v.publish(to) }
func (l *puppetLog) Cut(to int64) error { return l.v.truncate(to) }
func (l *puppetLog) Expire(calls int)   { l.v.expire(calls) }
func (l *puppetLog) Lonely()            { l.v.lonely() }
func (l *puppetLog) Outlived()          { l.v.outlived() }
func (l *puppetLog) Write(offset int64, b []byte) error {
	return l.v.Do(&replication.Effect{Kind: replication.EffectWrite, Offset: offset, Bytes: b})
}

// newPuppet gives a volume a writer under a puppet.
func newPuppet(t testing.TB, v *storage.Volume) *puppet {
	t.Helper()
	p := &puppet{moved: make(chan struct{}), persisted: v.LogLength()}
	p.v = newVolume(v)
	p.v.gather.limit = 0 // what is queued is in flight after the next turn
	p.log = &puppetLog{p.v.log, p.v}
	p.v.decider, p.v.fail = p, func(err error) { p.change(func() { p.failed = err }) }
	p.v.shared.Store(true)
	go p.v.run()
	return p
}

func newFollower(t testing.TB, cfg storage.Config) (*vfs.Mem, *testStore, *puppet) {
	t.Helper()
	disk := vfs.NewMem()
	s, v := createStored(t, disk, cfg)
	p := newPuppet(t, v)
	s.writer = p.v
	return disk, s, p
}

func (p *puppet) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	close(p.moved)
	p.moved = make(chan struct{})
}

func (p *puppet) Accepts(puts bool) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if puts && p.puts != nil {
		return p.puts
	}
	return p.accepts
}

func (p *puppet) Sync(int64)                   {}
func (p *puppet) MayCompact(int64) error       { return nil }
func (p *puppet) Compacted(replication.Origin) {}
func (p *puppet) Readable(replication.Instant) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.stale
}

func (p *puppet) Propose(int64, bool, replication.Instant) (int64, []replication.Effect, error) {
	p.change(func() {})
	return 0, nil, nil
}

func (p *puppet) AllPersisted(replication.Instant) []replication.Effect {
	p.change(func() { p.persisted = p.log.Length() })
	return nil
}

func (p *puppet) Idle() []replication.Effect {
	p.change(func() { p.idle++ })
	return nil
}

// do runs a task in a turn of the volume's goroutine, or every other time in one of the caller's, and what follows it.
func (p *puppet) do(task func(l *puppetLog)) {
	run := p.v.Post
	if p.calls++; p.calls%2 == 0 {
		run = p.v.help
	}
	none := func(*puppetLog) {} // a helper leaves a sync to the volume's goroutine, which comes to it after the tasks that it finds
	for _, f := range []func(l *puppetLog){task, none, none} {
		done := make(chan struct{})
		if !run(func() { f(p.log); close(done) }) {
			return
		}
		<-done
		run = p.v.Post
	}
}

// await waits until a condition of p holds.
func (p *puppet) await(t testing.TB, what string, holds func() bool) {
	t.Helper()
	late := time.After(20 * time.Second)
	for {
		p.mu.Lock()
		moved, ok := p.moved, holds()
		p.mu.Unlock()
		if ok {
			return
		}
		select {
		case <-moved:
		case <-late:
			t.Fatalf("%s did not come about", what)
		}
	}
}

// awaitAppend waits until the log is longer than length, and durable.
func (p *puppet) awaitAppend(t testing.TB, length int64) {
	t.Helper()
	p.await(t, "an append", func() bool { return p.persisted > length })
}

const (
	testBase   = "/d/7"
	testCookie = blob.Cookie(0x637037d6)
)

// createTestVolume makes volume 7 in a new store, with the writer of the only copy.
func createTestVolume(t testing.TB, disk vfs.FS, cfg storage.Config) (*testStore, *Volume) {
	t.Helper()
	s, v := createStored(t, disk, cfg)
	s.writer = Serve(v)
	return s, s.writer
}

// testStore is a store of one volume, whose writer ends before it is closed.
type testStore struct {
	*storage.Store
	writer *Volume
}

func (s *testStore) Close() error {
	s.writer.Stop()
	return s.Store.Close()
}

// createStored makes volume 7 in a new store, without a writer.
func createStored(t testing.TB, disk vfs.FS, cfg storage.Config) (*testStore, *storage.Volume) {
	t.Helper()
	s, err := storage.OpenStore(disk, []storage.Directory{{Path: "/d", MaxVolumes: 100}}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	v, err := s.Create(7, "", blob.Placement{}, blob.TTL{})
	if err != nil {
		t.Fatal(err)
	}
	store := &testStore{Store: s}
	t.Cleanup(func() { _ = store.Close() })
	return store, v
}

func reopenTestVolume(t testing.TB, disk vfs.FS) (*testStore, *Volume) {
	t.Helper()
	s, err := storage.OpenStore(disk, []storage.Directory{{Path: "/d", MaxVolumes: 100}}, storage.Config{})
	if err != nil {
		t.Fatal(err)
	}
	v, ok := s.Volume(7)
	if !ok {
		t.Fatal("volume 7 does not open")
	}
	w := Serve(v)
	return &testStore{s, w}, w
}

func closeStore(t testing.TB, s io.Closer) {
	t.Helper()
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
}

// payload returns bytes that are told by seed and hold no stretch of zeros.
func payload(seed uint64, size int) []byte {
	rng := rand.New(rand.NewPCG(seed, 1))
	b := make([]byte, size+7)
	for i := 0; i < size; i += 8 {
		binary.LittleEndian.PutUint64(b[i:], rng.Uint64()|0x0101010101010101)
	}
	return b[:size]
}

func mustPut(t testing.TB, v *Volume, key blob.Key, data []byte) {
	t.Helper()
	if err := v.Put(&storage.Needle{Key: key, Cookie: testCookie, Data: data}); err != nil {
		t.Fatalf("put key %d: %v", key, err)
	}
}

// wantData checks that key holds data, or if data is nil that it is not found.
func wantData(t testing.TB, v *Volume, key blob.Key, data []byte) {
	t.Helper()
	n, _, err := v.Get(key, testCookie, nil)
	switch {
	case data == nil && !errors.Is(err, storage.ErrNotFound):
		t.Errorf("get key %d: %d bytes, %v; want %v", key, len(n.Data), err, storage.ErrNotFound)
	case data != nil && (err != nil || !bytes.Equal(n.Data, data)):
		t.Errorf("get key %d: %d bytes, %v; want %d bytes", key, len(n.Data), err, len(data))
	}
}

func readTestFile(t testing.TB, disk vfs.FS, name string) []byte {
	t.Helper()
	f, err := disk.OpenFile(name, os.O_RDONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		t.Fatal(err)
	}
	b, err := io.ReadAll(io.NewSectionReader(f, 0, size))
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// shipped is records as another copy sends them.
type shipped struct{ raw []byte }

func shipPut(key blob.Key, data []byte, ns uint64) shipped {
	n := &storage.Needle{Key: key, Cookie: testCookie, Data: data, Checksum: storage.Checksum(data)}
	var r record.Encoded
	if err := r.EncodePut(storage.Version3, n); err != nil {
		panic(err)
	}
	r.Stamp(ns)
	return shipped{r.AppendTo(nil)}
}

func shipDelete(key blob.Key, ns uint64) shipped {
	var r record.Encoded
	r.EncodeDelete(storage.Version3, &storage.Needle{Key: key, Cookie: testCookie}, 7)
	r.Stamp(ns)
	return shipped{r.AppendTo(nil)}
}

func joined(records []shipped) (raw []byte) {
	for _, r := range records {
		raw = append(raw, r.raw...)
	}
	return raw
}
