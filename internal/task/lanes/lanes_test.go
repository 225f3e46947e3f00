package lanes

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
)

var algorithms = map[string]*Algorithm{"MD5": MD5, "SHA-256": SHA256, "no lanes": {new: MD5.new, lanes: 1}}

func forEach(t *testing.T, check func(*testing.T, *Algorithm)) {
	for name, a := range algorithms {
		t.Run(name, func(t *testing.T) { check(t, a) })
	}
}

func noise(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

// pieceBytes draws a length: empty, about a block, about a turn, or anything.
func pieceBytes(r *rand.Rand) int {
	return [...]int{0, r.IntN(3 * blockBytes), blockBytes * r.IntN(9), turnBytes - 2 + r.IntN(5), r.IntN(2 * turnBytes)}[r.IntN(5)]
}

// checkOrder adds pieces and waits for them in a random order. A piece that was waited for is overwritten, as its owner may.
func checkOrder(t *testing.T, a *Algorithm, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	p := NewPool(a)
	streams, contents := make([]*Stream, 1+r.IntN(2*maxLanes+2)), [2*maxLanes + 2][]byte{}
	for i := range streams {
		streams[i] = p.New()
	}
	type lent struct {
		Piece
		data []byte
	}
	var open []lent
	for left := r.IntN(40); left > 0 || len(open) > 0; {
		if left > 0 && (len(open) == 0 || r.IntN(5) > 0) {
			i, data := r.IntN(len(streams)), noise(r, pieceBytes(r))
			contents[i], open, left = append(contents[i], data...), append(open, lent{streams[i].Add(data), data}), left-1
			continue
		}
		i := r.IntN(len(open))
		open[i].Wait()
		clear(open[i].data)
		open = append(open[:i], open[i+1:]...)
	}
	for i, s := range streams {
		whole := a.new()
		whole.Write(contents[i])
		if got, want := s.Sum(), whole.Sum(nil); !bytes.Equal(got, want) {
			t.Errorf("seed %d, stream %d of %d bytes: %x, want %x", seed, i, len(contents[i]), got, want)
		}
	}
	if p.ready.Len() > 0 {
		t.Errorf("seed %d: the pool keeps %d streams", seed, p.ready.Len())
	}
}

func TestSumsAreThoseOfGo(t *testing.T) {
	forEach(t, func(t *testing.T, a *Algorithm) {
		for seed := range uint64(60) {
			checkOrder(t, a, seed)
		}
	})
}

func FuzzOrder(f *testing.F) {
	f.Add(uint64(1000))
	f.Fuzz(func(t *testing.T, seed uint64) {
		for _, a := range algorithms {
			checkOrder(t, a, seed)
		}
	})
}

// Each piece has a goroutine that waits for it, as in an upload.
func TestManyGoroutines(t *testing.T) { forEach(t, checkManyGoroutines) }

func checkManyGoroutines(t *testing.T, a *Algorithm) {
	p := NewPool(a)
	var all sync.WaitGroup
	for seed := range uint64(3 * maxLanes) {
		all.Go(func() {
			r := rand.New(rand.NewPCG(seed, 1))
			s, want := p.New(), a.new()
			var pieces sync.WaitGroup
			for range 10 {
				data := noise(r, pieceBytes(r))
				want.Write(data)
				piece := s.Add(data)
				pieces.Go(func() {
					piece.Wait()
					clear(data)
				})
			}
			pieces.Wait()
			if got := s.Sum(); !bytes.Equal(got, want.Sum(nil)) {
				t.Errorf("seed %d: %x, want %x", seed, got, want.Sum(nil))
			}
		})
	}
	all.Wait()
}

func TestOneWaitFillsAllLanes(t *testing.T) {
	forEach(t, func(t *testing.T, a *Algorithm) {
		p := NewPool(a)
		var pieces []Piece
		for range maxLanes + 3 {
			pieces = append(pieces, p.New().Add(make([]byte, 3*turnBytes)))
		}
		pieces[maxLanes+1].Wait()
		done := 0
		for _, c := range pieces {
			done += c.stream.done
		}
		if done != a.lanes {
			t.Errorf("%d pieces are done, want %d", done, a.lanes)
		}
	})
}

func BenchmarkStreams(b *testing.B) {
	for name, a := range algorithms {
		for streams := 1; streams <= a.lanes; streams *= 2 {
			b.Run(fmt.Sprint(name, "/", streams), func(b *testing.B) {
				const size = 4 << 20
				p := NewPool(a)
				data, pieces := noise(rand.New(rand.NewPCG(1, 2)), streams*size), make([]Piece, streams)
				b.SetBytes(int64(len(data)))
				for b.Loop() {
					for i := range pieces {
						pieces[i] = p.New().Add(data[i*size:][:size])
					}
					for _, c := range pieces {
						c.Wait()
					}
				}
			})
		}
	}
}
