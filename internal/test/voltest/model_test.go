package voltest

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"weed/internal/disk/vfs"
	"weed/internal/test/seeded"
	"weed/internal/test/thin"
	"weed/replication"
)

// TestModel makes random requests, compactions, restarts and crashes, and compares each answer with what it must be.
func TestModel(t *testing.T) {
	t.Parallel()
	for copies := 1; copies <= 3; copies++ {
		t.Run(fmt.Sprint(copies), func(t *testing.T) {
			c := newCrew(t, hands, copies)
			seeded.Histories{Count: thin.Of(2), Workers: hands, Parts: 3}.Run(t, func(t *testing.T, seed uint64) {
				addrs := <-c.addrs
				defer func() { c.addrs <- addrs }()
				h := history{rng: rand.New(rand.NewPCG(seed, 0)), keys: map[uint64]string{}}
				if err := h.run(addrs, copies); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// history is what one client has done to a volume.
type history struct {
	rng  *rand.Rand
	keys map[uint64]string // what is there
}

func (h *history) run(addrs []string, copies int) error {
	m := &master{}
	var disks []*vfs.Mem
	for range copies {
		disks = append(disks, vfs.NewMem())
	}
	for range 4 {
		var seen []vfs.FS
		for _, disk := range disks {
			seen = append(seen, disk)
		}
		s, err := openSite(m, addrs, seen)
		if err != nil {
			return err
		}
		if err = s.join(); err == nil {
			err = h.life(s)
		}
		if crash := h.rng.IntN(2) == 0; crash { // what the servers still do then is lost
			for i, disk := range disks {
				disks[i] = disk.Crash(vfs.LoseSome, h.rng)
			}
			_ = s.close() // their disks are gone
		} else {
			err = errors.Join(err, s.close())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// life is what happens between two starts.
func (h *history) life(s *site) error {
	for range 60 {
		key, at := h.rng.Uint64N(12)+1, s.servers[h.rng.IntN(len(s.servers))]
		before, there := h.keys[key]
		var err error
		switch action := h.rng.IntN(20); {
		case action < 8:
			data := payload(h.rng.Uint64(), h.rng.IntN(1<<h.rng.IntN(18)))
			err = change(s, func() outcome { return s.put(at, key, data) }, done)
			h.keys[key] = data
		case action < 12:
			want := done
			if !there {
				want = absent
			}
			err = change(s, func() outcome { return s.remove(at, key) }, want)
			delete(h.keys, key)
		case action < 19:
			var data string
			var ok bool
			err = eventually(func() (err error) { data, ok, err = s.get(at, key); return err })
			if err == nil && (data != before || ok != there) {
				err = fmt.Errorf("key %d has %d bytes, %v instead of %d, %v", key, len(data), ok, len(before), there)
			}
		default:
			err = compactInSync(s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// compactInSync compacts all copies. A copy refuses that while its lease has run out, as on a busy machine, and masters then ask again.
func compactInSync(s *site) (result error) {
	err := eventually(func() error {
		if result = s.join(); result == nil {
			result = s.compact()
		}
		if result != nil && strings.Contains(result.Error(), replication.ErrNotYet.Error()) {
			return result
		}
		return nil
	})
	return cmp.Or(err, result)
}

// change repeats a request until it is answered. A server that is late on a busy machine is left out, and until it is back puts are
// refused.
func change(s *site, request func() outcome, want outcome) (wrong error) {
	unsure := false
	err := eventually(func() error {
		switch is := request(); {
		case is == want, is == absent && unsure: // an earlier try may have deleted it
			return nil
		case is == done || is == absent:
			wrong = fmt.Errorf("a request that must be %v is %v", want, is)
			return nil
		default:
			unsure = unsure || is == unknown
			return errors.Join(fmt.Errorf("a request is %v", is), s.join())
		}
	})
	return errors.Join(err, wrong)
}
