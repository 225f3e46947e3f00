package md5lanes

import (
	"crypto/md5"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
)

func noise(r *rand.Rand, n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(r.Uint32())
	}
	return b
}

// pieceBytes draws a length: empty, about a block, about a turn, or anything.
func pieceBytes(r *rand.Rand) int {
	return [...]int{0, r.IntN(3 * md5.BlockSize), md5.BlockSize * r.IntN(9), turnBytes - 2 + r.IntN(5), r.IntN(2 * turnBytes)}[r.IntN(5)]
}

// checkOrder adds pieces and waits for them in a random order. A piece that was waited for is overwritten, as its owner may.
func checkOrder(t *testing.T, seed uint64) {
	r := rand.New(rand.NewPCG(seed, 0))
	var p Pool
	streams, contents := make([]*Stream, 1+r.IntN(2*lanes+2)), [2*lanes + 2][]byte{}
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
		if got, want := s.Sum(), md5.Sum(contents[i]); got != want {
			t.Errorf("seed %d, stream %d of %d bytes: %x, want %x", seed, i, len(contents[i]), got, want)
		}
	}
	if p.ready.Len() > 0 {
		t.Errorf("seed %d: the pool keeps %d streams", seed, p.ready.Len())
	}
}

func TestSumsAreThoseOfMD5(t *testing.T) {
	for seed := range uint64(60) {
		checkOrder(t, seed)
	}
}

func FuzzOrder(f *testing.F) {
	f.Add(uint64(1000))
	f.Fuzz(checkOrder)
}

// Each piece has a goroutine that waits for it, as in an upload.
func TestManyGoroutines(t *testing.T) {
	var p Pool
	var all sync.WaitGroup
	for seed := range uint64(3 * lanes) {
		all.Go(func() {
			r := rand.New(rand.NewPCG(seed, 1))
			s, want := p.New(), md5.New()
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
			if got := s.Sum(); string(got[:]) != string(want.Sum(nil)) {
				t.Errorf("seed %d: %x, want %x", seed, got, want.Sum(nil))
			}
		})
	}
	all.Wait()
}

func TestOneWaitHashesSevenOthers(t *testing.T) {
	var p Pool
	var pieces []Piece
	for range lanes + 3 {
		pieces = append(pieces, p.New().Add(make([]byte, 3*turnBytes)))
	}
	pieces[lanes+1].Wait()
	done, want := 0, 1
	for _, c := range pieces {
		done += c.stream.done
	}
	if hasLanes {
		want = lanes
	}
	if done != want {
		t.Errorf("%d pieces are done, want %d", done, want)
	}
}

func BenchmarkStreams(b *testing.B) {
	for _, streams := range []int{1, 2, 4, 8} {
		b.Run(fmt.Sprint(streams), func(b *testing.B) {
			const size = 4 << 20
			var p Pool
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

// A content is queued while it is stored, so another upload may hash it.
func TestSumOfOnePiece(t *testing.T) {
	var p Pool
	r := rand.New(rand.NewPCG(1, 2))
	sizes := []int{0, minBytes - 1, minBytes, minBytes + 1, turnBytes + 65, 100_000}
	var next func()
	next = func() {
		if len(sizes) == 0 {
			return
		}
		data := noise(r, sizes[0])
		sizes = sizes[1:]
		if got, want := p.Sum(data, next), md5.Sum(data); got != want {
			t.Errorf("%d bytes: %x, want %x", len(data), got, want)
		}
	}
	if next(); len(sizes) > 0 {
		t.Errorf("%d contents were not stored", len(sizes))
	}
}
