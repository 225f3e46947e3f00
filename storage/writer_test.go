package storage

import (
	"errors"
	"sync"
	"testing"
	"time"

	"weed/internal/blob"
)

// The tests of this package put and delete through the writers of package replica, which can't be imported here: serve_test.go,
// which is outside of the package, hands them in.

// Serve makes the writer of a volume: that of the only copy if there is no Decider.
var Serve func(v *Volume, d Decider) Writer

// Putter is a volume's writer.
type Putter interface {
	Put(n *Needle) error
	PutDurable(n *Needle) error
	Delete(key blob.Key, cookie blob.Cookie) (int64, error)
	Post(task func()) bool
	Queued() int
}

// Writer is a volume's writer with what a Decider asks it for, which is called in tasks.
type Writer interface {
	Putter
	Keeper
	Stop()
	Write(offset int64, b []byte) error
	Truncate(to int64) error
	Reset(o Origin) error
	Publish(to int64)
}

// Decider is how a test stands for the servers that have the other copies.
type Decider interface {
	Accepts(puts bool) error
	Appended()
	Persisted()
	Failed(err error)
	Idle()
	Current() bool
	Compactable(floor int64) error
	Compacted(o Origin)
}

var serving sync.Mutex // guards writers

// writers are those of the volumes that are open.
var writers = map[*Volume]Writer{}

// writer returns the writer of a volume, which it gets when it is first written to.
func (v *Volume) writer() Writer {
	serving.Lock()
	defer serving.Unlock()
	w := writers[v]
	if w != nil {
		return w
	}
	if w = Serve(v, nil); v.changeMeta(func(*meta) bool { return false }) != nil { // it is closed
		w.Stop()
	} else {
		writers[v] = w
	}
	return w
}

// withoutWriters does what closes volumes as a replica.Set does: their writers end first.
func withoutWriters(do func() error, volumes ...*Volume) error {
	for _, v := range volumes {
		v.writer().Stop()
	}
	err := do()
	serving.Lock()
	defer serving.Unlock()
	for _, v := range volumes {
		delete(writers, v)
	}
	return err
}

func (v *Volume) shut() error { return withoutWriters(v.Close, v) }

func (s *Store) shut() error {
	var all []*Volume
	for _, p := range *s.volumes.Load() {
		all = append(all, p.Volume)
	}
	return withoutWriters(s.Close, all...)
}

func (s *Store) drop(id blob.VolumeID, collection string) error {
	if v, ok := s.Volume(id); ok && v.collection == collection {
		return withoutWriters(func() error { return s.Delete(id, collection) }, v)
	}
	return s.Delete(id, collection)
}

func (v *Volume) Put(n *Needle) error        { return v.writer().Put(n) }
func (v *Volume) PutDurable(n *Needle) error { return v.writer().PutDurable(n) }
func (v *Volume) Post(task func()) bool      { return v.writer().Post(task) }

func (v *Volume) Delete(key blob.Key, cookie blob.Cookie) (int64, error) {
	return v.writer().Delete(key, cookie)
}

// replicate gives a volume a decider. The error is ErrClosed.
func (v *Volume) replicate(d Decider, begin func(*driven)) error {
	before := v.writer()
	if !before.Post(func() {}) {
		return ErrClosed
	}
	before.Stop() // a log has one writer at a time
	serving.Lock()
	defer serving.Unlock()
	l := &driven{Log: v.log}
	begin(l)
	l.w = Serve(v, d)
	writers[v] = l.w
	return nil
}

// driven is a log as a test drives it, through its writer.
type driven struct {
	*Log
	w Writer
}

func (l *driven) Origin() Origin                     { return l.v.Origin() }
func (l *driven) Length() int64                      { return l.End() }
func (l *driven) Waiting() bool                      { return l.Pending() > 0 }
func (l *driven) Write(offset int64, b []byte) error { return l.w.Write(offset, b) }
func (l *driven) Cut(to int64) error                 { return l.w.Truncate(to) }
func (l *driven) Reset(o Origin) error               { return l.w.Reset(o) }
func (l *driven) Commit(to int64)                    { l.w.Publish(to) }

// solo is a Decider without other copies: what is durable is committed. After a failure it takes what is not
// committed back, and takes no more.
type solo struct {
	log       *driven
	committed int64
	err       error
}

func (s *solo) Accepts(bool) error { return s.err }
func (s *solo) Appended()          {}
func (s *solo) Current() bool      { return true }
func (s *solo) Idle()              {}

// Compactable lets compact what is committed; after a failure nothing.
func (s *solo) Compactable(floor int64) error {
	if s.err == nil && floor > s.committed {
		return errors.New("not all of it is committed")
	}
	return s.err
}

func (s *solo) Compacted(Origin) {}

func (s *solo) Persisted() {
	s.committed = s.log.Length()
	s.log.Commit(s.committed)
}

func (s *solo) Failed(err error) {
	if s.err == nil {
		s.err = err
		_ = s.log.Cut(s.committed) // the disk has failed once; what is left then, the model knows
	}
}

// replicateAlone gives a volume a solo.
func replicateAlone(t testing.TB, v *Volume) {
	t.Helper()
	s := &solo{}
	if err := v.replicate(s, func(l *driven) { s.log, s.committed = l, l.Length() }); err != nil {
		t.Error(err)
	}
}

// puppet is a Decider that does what a test says.
type puppet struct {
	v   *Volume
	log *driven

	mu        sync.Mutex // guards the rest
	accepts   error
	puts      error
	stale     bool
	persisted int64 // up to where all is durable
	failed    error
	idle      int
	rooted    error         // why it can't be compacted
	compacted []Origin      // that were told
	moved     chan struct{} // closed at the next change
}

func newPuppet(t testing.TB, v *Volume) *puppet {
	t.Helper()
	p := &puppet{v: v}
	if err := p.take(v); err != nil {
		t.Fatal(err)
	}
	return p
}

func (p *puppet) take(v *Volume) error {
	p.v, p.moved = v, make(chan struct{})
	return v.replicate(p, func(l *driven) { p.log, p.persisted = l, l.Length() })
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

func (p *puppet) Appended()          { p.change(func() {}) }
func (p *puppet) Persisted()         { p.change(func() { p.persisted = p.log.Length() }) }
func (p *puppet) Failed(err error)   { p.change(func() { p.failed = err }) }
func (p *puppet) Idle()              { p.change(func() { p.idle++ }) }
func (p *puppet) Compacted(o Origin) { p.change(func() { p.compacted = append(p.compacted, o) }) }

func (p *puppet) Compactable(int64) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.rooted
}

func (p *puppet) Current() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.stale
}

// do runs a task in a turn, and what follows from it.
func (p *puppet) do(task func(l *driven)) {
	none := func(*driven) {}
	for _, f := range []func(l *driven){task, none, none} {
		done := make(chan struct{})
		if !p.v.Post(func() { f(p.log); close(done) }) {
			return
		}
		<-done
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

// awaitQueued waits until so many operations are in the queue.
func (p *puppet) awaitQueued(n int) {
	for queued := 0; queued < n; {
		p.do(func(*driven) {})
		queued = p.v.writer().Queued()
	}
}

// commitAll commits the whole log.
func (p *puppet) commitAll() { p.do(func(l *driven) { l.Commit(l.Length()) }) }

var errNotHere = errors.New("not the primary")

// later runs an operation and returns where its error comes.
func later(op func() error) <-chan error {
	done := make(chan error, 1)
	go func() { done <- op() }()
	return done
}

func laterPut(v *Volume, key blob.Key, data []byte) <-chan error {
	return later(func() error { return v.Put(&Needle{Key: key, Cookie: testCookie, Data: data}) })
}

func laterDelete(v *Volume, key blob.Key) <-chan error {
	return later(func() error { _, err := v.Delete(key, testCookie); return err })
}

func wantPending(t testing.TB, what string, done <-chan error) {
	t.Helper()
	select {
	case err := <-done:
		t.Errorf("%s was answered with %v", what, err)
	default:
	}
}
