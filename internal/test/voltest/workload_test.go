package voltest

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/test/freeport"
	"weed/internal/wire"
)

// workload is what disks fail under.
type workload struct {
	copies  int
	writers int
	// inDoubt: disks may be unable to take a failed write back, so that the outcome of that write is open.
	inDoubt bool
	// failed is called after each request that failed.
	failed func()
}

func (w workload) String() string { return fmt.Sprintf("%d copies, %d writers", w.copies, w.writers) }

// world is a site under a workload, and what its clients know.
type world struct {
	workload
	addrs  []string
	disks  []*vfs.Mem
	seen   []vfs.FS // the disks as the servers see them
	ledger *ledger
	master *master

	gate    sync.RWMutex // held while the world is looked at; guards created
	created bool         // the volume is there
}

func newWorld(w workload, addrs []string) *world {
	world := &world{workload: w, addrs: addrs, ledger: newLedger(), master: &master{}}
	for range w.copies {
		disk := vfs.NewMem()
		world.disks, world.seen = append(world.disks, disk), append(world.seen, disk)
	}
	return world
}

// run opens the site, writes, and closes it, going on whatever fails.
func (w *world) run() {
	s, err := openSite(w.master, w.addrs, w.seen)
	if err != nil {
		w.tell()
		return
	}
	w.gate.Lock()
	w.created = true
	w.gate.Unlock()
	var group sync.WaitGroup
	for i := range w.writers {
		group.Go(func() { w.write(s, uint64(i)*100) })
	}
	group.Wait()
	if s.close() != nil {
		w.tell()
	}
}

func (w *world) tell() {
	if w.failed != nil {
		w.failed()
	}
}

// write is the share of one client.
func (w *world) write(s *site, base uint64) {
	put := func(key uint64, size int) {
		key += base
		data := payload(key<<20|uint64(size), size)
		w.ledger.begin(key, blobOf(data))
		w.end(key, blobOf(data), s.put(s.servers[size%len(s.servers)], key, data))
	}
	remove := func(key uint64) {
		key += base
		w.ledger.begin(key, found{})
		w.end(key, found{}, s.remove(s.servers[0], key))
	}
	put(1, 100)
	put(2, 40<<10)
	put(1, 200)
	if base == 0 {
		put(3, 300<<10)
	}
	put(4, 0)
	remove(2)
	put(5, 1000)
	if base == 0 && s.compact() != nil {
		w.tell()
	}
	put(2, 5000)
	remove(1)
	put(5, 1001)
	put(1, 3000)
	remove(5)
	put(6, 476)
}

func (w *world) end(key uint64, f found, o outcome) {
	if o == broken {
		if o = refused; w.inDoubt {
			o = unknown
		}
	}
	w.ledger.end(key, f, o)
	if o != done {
		w.tell()
	}
}

// payload returns bytes that are told by seed, hold no stretch of zeros and can't be compressed.
func payload(seed uint64, size int) string {
	rng := rand.New(rand.NewPCG(seed, 1))
	b := make([]byte, size+7)
	for i := 0; i < size; i += 8 {
		binary.LittleEndian.PutUint64(b[i:], rng.Uint64()|0x0101010101010101)
	}
	return string(b[:size])
}

// moment is a world that has stopped at once: what its disks hold, what the masters have on record, and what clients know.
type moment struct {
	what   string
	disks  []*vfs.Mem
	record wire.VolumeConfig // none if the volume was not made yet
	ledger *ledger
}

// losses are the ways in which a crash of all servers takes what was not synced.
var losses = []struct {
	what string
	loss vfs.Loss
}{{"nothing", vfs.LoseNothing}, {"all that was not synced", vfs.LoseUnsynced}, {"some of what was not synced", vfs.LoseSome}}

// pass is called before each operation that changes a disk. It lets none pass while the world is looked at.
func (w *world) pass() {
	w.gate.RLock()
	defer w.gate.RUnlock()
}

// stop returns what a crash of all servers leaves now, in each way. No disk changes meanwhile but by operations that began
// before, so that none knows of what another one has not got yet.
func (w *world) stop(when string, seed uint64) (moments []moment) {
	w.gate.Lock()
	defer w.gate.Unlock()
	ledger := w.ledger.snapshot()
	var record wire.VolumeConfig
	if w.created {
		record = w.master.get()
	}
	for i, l := range losses {
		m := moment{what: fmt.Sprintf("%s, then a crash loses %s (seed %d)", when, l.what, seed), record: record, ledger: ledger}
		for j, disk := range w.disks {
			m.disks = append(m.disks, disk.Image(l.loss, rand.New(rand.NewPCG(seed, uint64(i*len(w.disks)+j)))))
		}
		moments = append(moments, m)
	}
	return moments
}

// check opens what is left. Each copy has what was acknowledged and nothing of what failed, all are the same bytes, and they take
// a new blob, which is there when they are opened again.
func (m *moment) check(addrs []string) error {
	const after = 1 << 40
	copied, err := m.look(addrs, func(s *site) error {
		return eventually(func() error { // a server that is late on a busy machine is left out, and puts are refused meanwhile
			if s.put(s.servers[0], after, "after the crash") == done {
				return nil
			}
			return errors.Join(errors.New("a blob is refused"), s.join())
		})
	})
	if err != nil {
		return fmt.Errorf("%s: %w", m.what, err)
	}
	m.ledger = settled(copied)
	m.ledger.keys[after] = []found{blobOf("after the crash")}
	if _, err := m.look(addrs, func(*site) error { return nil }); err != nil {
		return fmt.Errorf("%s, then opened again: %w", m.what, err)
	}
	return nil
}

// look opens the volume, compares its copies with the ledger and with each other, changes it, and closes it.
func (m *moment) look(addrs []string, change func(*site) error) (copied map[uint64]uint32, err error) {
	var disks []vfs.FS
	for _, disk := range m.disks {
		disks = append(disks, disk)
	}
	s, err := openSite(&master{config: m.record}, addrs, disks)
	if err != nil {
		return nil, err
	}
	copied, err = s.same(m.ledger)
	if err == nil {
		err = change(s)
	}
	if err == nil {
		err = s.join()
	}
	err = errors.Join(err, s.close())
	if m.record = s.master.get(); err != nil {
		return nil, err
	}
	all, err := logs(m.disks)
	for i, log := range all {
		if log != all[0] {
			err = errors.Join(err, fmt.Errorf("the logs of copies 0 and %d differ: %d and %d bytes", i, len(all[0]), len(log)))
		}
	}
	return copied, err
}

// same returns what all copies have.
func (s *site) same(l *ledger) (map[uint64]uint32, error) {
	all, err := s.list()
	if err != nil { // a copy that has not responded would seem to have lost all blobs
		return nil, err
	}
	for i, copied := range all {
		if e := l.check(copied); e != nil {
			err = errors.Join(err, fmt.Errorf("copy %d: %w", i, e))
		}
		l = settled(all[0]) // the others must have just that
	}
	return all[0], err
}

// crew checks moments beside each other: mostly they wait for leases.
type crew struct {
	t     *testing.T
	addrs chan []string // of servers, one list for each that works
	group sync.WaitGroup
}

func newCrew(t *testing.T, hands, copies int) *crew {
	c := &crew{t: t, addrs: make(chan []string, hands)}
	for range hands {
		var addrs []string
		for range copies {
			addrs = append(addrs, freeport.Addr(t))
		}
		c.addrs <- addrs
	}
	return c
}

// do has somebody do the work, once somebody is free.
func (c *crew) do(work func(addrs []string) error) {
	addrs := <-c.addrs
	c.group.Go(func() {
		if err := work(addrs); err != nil {
			c.t.Error(err)
		}
		c.addrs <- addrs
	})
}
