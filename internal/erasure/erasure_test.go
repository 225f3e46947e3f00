package erasure

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"math/bits"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"weed/internal/disk/vfs"
)

// coded is a log, with all its shards on one shelf.
type coded struct {
	*Reader
	t     *testing.T
	log   []byte
	ends  []int64 // of its records
	disk  *vfs.Mem
	shelf *Shelf
	down  uint32 // a bit for each shard that can't be reached
	reads atomic.Int64
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *coded) Near(holder string) bool { return holder == "0" }

func (c *coded) Read(_ string, id ShardID, p []byte, offset int64) error {
	if c.down>>id.Number&1 != 0 {
		for i := range p { // a failed request may leave anything
			p[i] = 0xee
		}
		return errors.New("down")
	}
	c.reads.Add(1)
	return c.shelf.Read(id, p, offset)
}

func openShelf(t *testing.T, disk *vfs.Mem) *Shelf {
	t.Helper()
	s, err := OpenShelf(disk, []string{"/"}, slog.New(slog.DiscardHandler), func() {})
	must(t, err)
	return s
}

// planned cuts a log of records with these lengths.
func planned(t *testing.T, s Scheme, lengths ...int) *coded {
	t.Helper()
	c := &coded{t: t, disk: vfs.NewMem(), log: make([]byte, 8)}
	for _, n := range lengths {
		c.log = append(c.log, make([]byte, n)...)
		c.ends = append(c.ends, int64(len(c.log)))
	}
	_, _ = rand.NewChaCha8([32]byte{byte(len(c.log))}).Read(c.log)
	code := &Code{Volume: 7, ID: 0xfedc_0000_0001, Scheme: s, Begin: 8,
		Origin: Origin{Floor: int64(len(c.log)) + 80, Skipped: 80, Sum: crc32.Checksum(c.log[8:], castagnoli)}}
	for i, end := range c.ends {
		code.Add(end-int64(lengths[i]), end)
	}
	must(t, code.Sum(bytes.NewReader(c.log), nil))
	c.Reader, c.shelf = &Reader{Code: code, Network: c}, openShelf(t, c.disk)
	for number := range s.Shards() {
		c.Holders = append(c.Holders, fmt.Sprint(number))
	}
	return c
}

// source is the log for a data shard, and the data shards for parity.
func (c *coded) source(number int) Source {
	return func(p []byte, offset int64) error {
		if number >= c.Data {
			return c.Compute(number, p, offset)
		}
		copy(p, c.log[c.PieceAt(number)+offset:])
		return nil
	}
}

func encoded(t *testing.T, s Scheme, lengths ...int) *coded {
	t.Helper()
	c := planned(t, s, lengths...)
	for number := range s.Shards() {
		must(t, c.shelf.Build("/", c.Code, number, c.source(number), nil))
	}
	return c
}

// wantRange returns the error of a read, and fails the test for wrong bytes.
func (c *coded) wantRange(from, to int64) error {
	c.t.Helper()
	p := make([]byte, to-from)
	n, err := c.ReadLog(p, from)
	if (err == nil) != (n == len(p)) || !bytes.Equal(p[:n], c.log[from:][:n]) {
		c.t.Fatalf("%s without the shards %b: wrong bytes from %d to %d", c.Scheme, c.down, from, to)
	}
	return err
}

func (c *coded) prove() ([]int, error) { return c.Prove(func(int) error { return nil }) }

func (c *coded) damaged() (numbers []int) {
	all, _ := c.shelf.List()
	for _, s := range all {
		if s.Damaged {
			numbers = append(numbers, s.Number)
		}
	}
	return numbers
}

func TestEveryLossWithinTheSchemeIsBorne(t *testing.T) {
	for seed, s := range []Scheme{{2, 1}, {2, 2}, {3, 1}, {4, 2}, {6, 2}} {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		for _, records := range []int{1, 3, 60} {
			lengths := make([]int, records)
			for i := range lengths {
				lengths[i] = 8 * (3 + random.IntN(1<<random.IntN(12)))
			}
			c := encoded(t, s, lengths...)
			if wrong, err := c.prove(); err != nil {
				t.Fatal(s, wrong, err)
			}
			for c.down = range uint32(1) << s.Shards() {
				switch lost := bits.OnesCount32(c.down); {
				case lost <= s.Parity:
					from := 8 + random.Int64N(c.End()-8)
					must(t, errors.Join(c.wantRange(8, c.End()), c.wantRange(from, from+1+random.Int64N(c.End()-from))))
				case lost == s.Parity+1:
					c.wantWhatIsLeft()
				}
			}
		}
	}
}

func (c *coded) wantWhatIsLeft() {
	for number := range c.Data {
		err := c.wantRange(c.PieceAt(number), c.PieceAt(number+1))
		if err != nil && (c.down>>number&1 == 0 || !errors.Is(err, ErrLost)) {
			c.t.Fatalf("%s without the shards %b: piece %d: %v", c.Scheme, c.down, number, err)
		}
	}
}

func TestSmallRecordTakesOneRead(t *testing.T) {
	c := encoded(t, Scheme{4, 2}, slices.Repeat([]int{1064, 65576, 24}, 21)...)
	var disk atomic.Int64
	c.disk.SetFault(func(vfs.Op) error { disk.Add(1); return nil })
	c.reads.Store(0)
	for i, end := range c.ends[1:] {
		must(t, c.wantRange(c.ends[i], end))
	}
	if want := int64(len(c.ends) - 1); c.reads.Load() != want || disk.Load() != want {
		t.Errorf("%d records take %d requests and %d operations of the disk", want, c.reads.Load(), disk.Load())
	}
}

func TestLargeRecordIsCutEvenly(t *testing.T) {
	c := encoded(t, Scheme{3, 1}, 96, 3<<20, 96)
	if longest := c.ShardBytes(3); longest != 1<<20+64 {
		t.Errorf("pieces: %v", c.Pieces)
	}
	c.down = 0b10
	must(t, c.wantRange(8, c.End()))
}

func TestFlippedBitIsNeverServed(t *testing.T) {
	for _, at := range []int64{HeaderBytes, HeaderBytes + contentBytes, HeaderBytes + 2*blockBytes + 3} {
		for number := range 3 {
			c := encoded(t, Scheme{2, 1}, 9000, 9000)
			before := c.shelf.Revision()
			must(t, c.disk.Corrupt("/"+c.Shard(number).fileName(), at, 4))
			must(t, c.wantRange(8, c.End()))
			if _, err := c.prove(); !errors.Is(err, ErrDamaged) || !slices.Equal(c.damaged(), []int{number}) || c.shelf.Revision() == before {
				t.Fatalf("byte %d of shard %d: %v; marked: %v", at, number, err, c.damaged())
			}
			must(t, c.shelf.Build("/", c.Code, number, func(p []byte, offset int64) error { return c.Compute(number, p, offset) }, nil))
			if _, err := c.prove(); err != nil || c.damaged() != nil {
				t.Fatalf("after the rebuild: %v; marked: %v", err, c.damaged())
			}
		}
	}
}

func TestReadEndsAtTheFirstLostBlock(t *testing.T) {
	c := encoded(t, Scheme{2, 1}, 90_000, 90_000)
	c.down = 0b100
	must(t, c.disk.Corrupt("/"+c.Shard(1).fileName(), HeaderBytes+7*blockBytes+100, 1))
	if n, err := c.ReadLog(make([]byte, 170_000), 1008); n != 89_000+7*contentBytes || !errors.Is(err, ErrLost) || errors.Is(err, ErrDamaged) {
		t.Errorf("%d bytes, %v", n, err)
	}
}

func TestShardOfAnotherAttemptIsNotRead(t *testing.T) {
	c := encoded(t, Scheme{2, 1}, 9000, 9000)
	other := *c.Code
	other.ID++
	must(t, c.shelf.Build("/", &other, 1, c.source(1), nil))
	must(t, c.disk.Rename("/"+other.Shard(1).fileName(), "/"+c.Shard(0).fileName()))
	c.shelf = openShelf(t, c.disk)
	if !slices.Equal(c.damaged(), []int{0}) {
		t.Errorf("marked: %v", c.damaged())
	}
	must(t, c.wantRange(8, c.End()))
}

func TestProofFindsWrongParity(t *testing.T) {
	c := encoded(t, Scheme{4, 2}, slices.Repeat([]int{600_000}, 4)...)
	must(t, c.shelf.Build("/", c.Code, 5, func(p []byte, offset int64) error {
		err := c.Compute(5, p, offset)
		if offset > 0 {
			p[len(p)-1] ^= 1 // before the block gets its checksum
		}
		return err
	}, nil))
	if wrong, err := c.prove(); !slices.Equal(wrong, []int{5}) || !errors.Is(err, ErrDamaged) {
		t.Errorf("wrong: %v, %v", wrong, err)
	}
}

func TestProofBlamesDataBeforeParity(t *testing.T) {
	c := encoded(t, Scheme{2, 1}, 9000, 9000)
	forged := *c.Code
	c.log[9500] ^= 1
	forged.Pieces = []Piece{c.Pieces[0], {9000, crc32.Checksum(c.log[9008:], castagnoli)}}
	if err := c.shelf.Build("/", c.Code, 1, c.source(1), nil); !errors.Is(err, ErrDamaged) {
		t.Errorf("a changed source: %v", err)
	}
	if err := planned(t, Scheme{2, 1}, 9000, 9000).Sum(bytes.NewReader(c.log), nil); !errors.Is(err, ErrDamaged) {
		t.Errorf("a changed log: %v", err)
	}
	must(t, c.shelf.Build("/", &forged, 1, c.source(1), nil))
	if wrong, err := c.prove(); !slices.Equal(wrong, []int{1}) || err == nil {
		t.Errorf("wrong: %v, %v", wrong, err)
	}
}

func TestProofNeedsEveryShard(t *testing.T) {
	c := encoded(t, Scheme{2, 2}, 9000, 9000)
	for number := range 4 {
		c.down = 1 << number
		if wrong, err := c.prove(); len(wrong) > 0 || err == nil {
			t.Errorf("without shard %d: wrong: %v, %v", number, wrong, err)
		}
	}
}

func TestBuildIsAtomic(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for n, built := 1, false; !built; n++ {
		c := planned(t, Scheme{2, 1}, 600_000, 600_000)
		c.disk.FailFrom(n, syscall.EIO)
		built = c.shelf.Build("/", c.Code, 0, c.source(0), nil) == nil
		for _, loss := range []vfs.Loss{vfs.LoseNothing, vfs.LoseUnsynced, vfs.LoseSome, vfs.LoseSome} {
			left := c.disk.Image(loss, random)
			c.shelf = openShelf(t, left)
			files, _ := left.ReadDir("/")
			if here, _ := c.shelf.Has(c.Shard(0)); here || built {
				must(t, c.wantRange(8, c.PieceAt(1)))
			} else if len(files) > 0 {
				t.Fatalf("a crash at operation %d leaves %s", n, files[0].Name())
			}
		}
	}
}

func TestRemovedFileIsNoticed(t *testing.T) {
	c := encoded(t, Scheme{2, 1}, 9000, 9000)
	must(t, errors.Join(c.disk.Remove("/"+c.Shard(1).fileName()), c.disk.Remove("/"+c.Shard(2).fileName())))
	if err := c.shelf.ReadInPass(c.Shard(2), make([]byte, 1), 0, vfs.InTurns(nil), true); !errors.Is(err, ErrDamaged) || !slices.Equal(c.damaged(), []int{2}) {
		t.Errorf("a proof: %v; marked: %v", err, c.damaged())
	}
	if c.shelf.CheckNames(); !slices.Equal(c.damaged(), []int{1, 2}) {
		t.Errorf("marked: %v", c.damaged())
	}
	must(t, c.shelf.Build("/", c.Code, 1, func(p []byte, offset int64) error { return c.Compute(1, p, offset) }, nil)) // from the open files
	c.shelf = openShelf(t, c.disk)
	must(t, c.wantRange(8, c.End()))
}

func TestReadBeyondAShardIsNoDamage(t *testing.T) {
	c := encoded(t, Scheme{2, 1}, 9000, 9000)
	if err := c.shelf.Read(c.Shard(0), make([]byte, 2), 8999); !errors.Is(err, ErrNoShard) || c.damaged() != nil {
		t.Errorf("%v; marked: %v", err, c.damaged())
	}
}

func TestReadsGoOnWhileAShardIsReplaced(t *testing.T) {
	c := encoded(t, Scheme{2, 1}, 9000, 9000)
	var readers sync.WaitGroup
	readers.Go(func() {
		for range 200 {
			if err := c.wantRange(8, c.End()); err != nil {
				t.Error(err)
			}
		}
	})
	for range 20 {
		must(t, errors.Join(c.shelf.Build("/", c.Code, 0, c.source(0), nil), c.shelf.Delete(c.Shard(0))))
	}
	readers.Wait()
}

// TestFormat has the bytes of FORMAT.md. A change here is a change of the format.
func TestFormat(t *testing.T) {
	c := planned(t, Scheme{2, 1}, 8, 8)
	copy(c.log[8:], "abcdefghABCDEFGH")
	c.Pieces = []Piece{{8, crc32.Checksum(c.log[8:16], castagnoli)}, {8, crc32.Checksum(c.log[16:], castagnoli)}}
	c.Origin.Sum = 5
	for number := range 3 {
		must(t, c.shelf.Build("/", c.Code, number, c.source(number), nil))
	}
	b := make([]byte, FileBytes(8))
	f, err := c.disk.OpenFile("/7.0000fedc00000001.02.shard", 0, 0)
	must(t, err)
	_, err = f.ReadAt(b, 0)
	must(t, err)
	const want = `"weedcod\x01\x00\x00\x00\xeb" {"volume":7,"id":"280220846260225","data":2,"parity":1,` +
		`"origin":{"revision":0,"floor":104,"skipped":80,"asOf":0,"sum":5},"begin":8,"records":2,"modified":0,` +
		`"pieces":[{"bytes":8,"sum":177480119},{"bytes":8,"sum":3452233226}],"number":2} 835c39dd212223242526272886de9c87`
	if got := fmt.Sprintf("%q %s %x", b[:12], bytes.TrimRight(b[12:HeaderBytes-4], "\x00"), b[HeaderBytes-4:]); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestParseScheme(t *testing.T) {
	for text, want := range map[string]Scheme{"4+2": {4, 2}, "2 1": {2, 1}, "16+16": {16, 16},
		"": {}, "4": {}, "1+1": {}, "2+0": {}, "2+3": {}, "30+3": {}, "4+2+1": {}, "-4+2": {}} {
		if got, err := ParseScheme(text); (err == nil) != (want != Scheme{}) || err == nil && got != want || err != nil && !errors.Is(err, ErrScheme) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

// FuzzHeader gives its input a right checksum, so that it reaches the checks of the fields.
func FuzzHeader(f *testing.F) {
	f.Add([]byte(`{"id":"1","data":2,"parity":1,"origin":{"floor":24},"begin":8,"records":2,"pieces":[{"bytes":8},{"bytes":8}],"number":2}`))
	f.Add([]byte(`{"id":"1","data":2,"parity":1,"pieces":[{"bytes":-8}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		b := make([]byte, HeaderBytes)
		copy(b, append(binary.BigEndian.AppendUint32([]byte(magic), uint32(len(text))), text...))
		binary.BigEndian.PutUint32(b[HeaderBytes-4:], crc32.Checksum(b[:HeaderBytes-4], castagnoli))
		h, err := ReadHeader(bytes.NewReader(b))
		if err != nil {
			if !errors.Is(err, ErrDamaged) {
				t.Fatal(err)
			}
			return
		}
		again, err := ReadHeader(bytes.NewReader(h.Bytes()))
		if err != nil || !bytes.Equal(again.Bytes(), h.Bytes()) {
			t.Fatal(again, err)
		}
		r := Reader{Code: &h.Code, Network: Directory{FS: vfs.NewMem()}}
		if _, err := r.ReadLog(make([]byte, 1), h.End()-1); !errors.Is(err, ErrLost) {
			t.Fatal(err)
		}
	})
}

// Both builds would write the same unfinished file.
func TestShardIsBuiltOnceAtATime(t *testing.T) {
	c := encoded(t, Scheme{Data: 2, Parity: 1}, 800, 800)
	must(t, c.shelf.Build("/", c.Code, 0, func(p []byte, offset int64) error {
		if c.shelf.Build("/", c.Code, 0, c.source(0), nil) == nil {
			t.Error("a second build has run")
		}
		return c.source(0)(p, offset)
	}, nil))
	must(t, c.wantRange(8, 1608))
}

func TestStartRemovesOnlyUnfinishedShards(t *testing.T) {
	disk := vfs.NewMem()
	must(t, vfs.Replace(disk, "/7.dat"+unfinished, 0o600, []byte("blobs")))
	openShelf(t, disk)
	_, err := disk.Stat("/7.dat" + unfinished)
	must(t, err)
}

// stalling is a network on which three holders respond only to a read that waits, and only if they resume.
type stalling struct {
	*coded
	resumes bool
}

func (s stalling) Read(holder string, id ShardID, p []byte, offset int64) error {
	if id.Number < 3 && s.down>>id.Number&1 == 0 {
		return ErrLate
	}
	return s.coded.Read(holder, id, p, offset)
}

func (s stalling) Longer(time.Time) Network {
	if s.resumes {
		return s.coded
	}
	return nil
}

func TestReadWaitsForLateHoldersThatItNeeds(t *testing.T) {
	c := encoded(t, Scheme{Data: 4, Parity: 2}, 8000, 8000, 8000, 8000)
	for _, want := range []struct {
		down                 uint32
		resumes, fails, late bool
	}{{0, true, false, false}, {0b1, true, false, false}, {0b1, false, true, true}, {0b111, true, true, false}} {
		c.down, c.Network = want.down, stalling{c, want.resumes}
		if err := c.wantRange(8, 100); (err != nil) != want.fails || errors.Is(err, ErrLate) != want.late {
			t.Errorf("%+v: %v", want, err)
		}
	}
}
