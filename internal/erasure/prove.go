package erasure

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"

	"github.com/klauspost/reedsolomon"
)

// Prove reads every shard, and returns nil if they can stand in for the log: the data shards have the checksums of their pieces, the
// parity is theirs, and a trial rebuild of each range gives the same bytes. It goes on without a shard that can't be read, so that the
// holders of the others find their damage, too. wrong lists the shards that could be read, and have other bytes than they should.
//
// pace is called before so many bytes are read. Its error ends the proof.
func (r *Reader) Prove(pace func(n int) error) (wrong []int, err error) {
	codec, err := r.Codec()
	if err != nil {
		return nil, err
	}
	p := proof{Reader: r, codec: codec, sums: make([]uint32, r.Data), differs: make([]bool, r.Shards())}
	for number := range r.Shards() {
		p.readable = append(p.readable, number)
		p.rows = append(p.rows, make([]byte, ChunkBytes))
	}
	for range r.Parity {
		p.spare = append(p.spare, make([]byte, ChunkBytes))
	}
	for offset, length := int64(0), r.ShardBytes(r.Data); offset < length; offset += ChunkBytes {
		n := int(min(ChunkBytes, length-offset))
		if err := pace(n * len(p.readable)); err != nil {
			return nil, err
		}
		if err := p.check(offset, n); err != nil {
			return nil, err
		}
	}
	if wrong = p.wrong(); len(wrong) > 0 {
		p.failures = append(p.failures, fmt.Errorf("the shards %v are %w: they do not fit the log", wrong, ErrDamaged))
	}
	return wrong, errors.Join(p.failures...)
}

// proof is one call of Prove.
type proof struct {
	*Reader
	codec       reedsolomon.Encoder
	rows, spare [][]byte
	readable    []int // the shards without a failed read
	failures    []error
	sums        []uint32 // of the data shards so far
	differs     []bool   // for a parity shard: it is not the parity of the data shards
}

// check reads and compares one range of all shards.
func (p *proof) check(offset int64, n int) error {
	for i := range p.rows {
		p.rows[i] = p.rows[i][:n]
	}
	asked := slices.Clone(p.readable)
	for i, err := range p.fetchAll(asked, p.rows, offset) {
		switch number := asked[i]; {
		case err != nil:
			p.failures = append(p.failures, fmt.Errorf("shard %d: %w", number, err))
			p.readable = slices.DeleteFunc(p.readable, func(other int) bool { return other == number })
		case number < p.Data:
			content := min(int64(n), max(p.Pieces[number].Bytes-offset, 0))
			p.sums[number] = crc32.Update(p.sums[number], castagnoli, p.rows[number][:content])
		}
	}
	if !p.hasData() {
		return nil
	}
	differing, err := p.rebuild(func(i int) int { return p.Data + i })
	for _, number := range differing {
		p.differs[number] = true
	}
	if err != nil || len(differing) > 0 || len(p.failures) > 0 {
		return err
	}
	// The trial leaves out as many data shards as the scheme bears, other ones in each range.
	differing, err = p.rebuild(func(i int) int { return (int(offset/ChunkBytes) + i) % p.Data })
	if err == nil && len(differing) > 0 {
		err = fmt.Errorf("a trial rebuild of the shards %v gives other bytes at offset %d", differing, offset)
	}
	return err
}

func (p *proof) hasData() bool {
	return len(p.readable) >= p.Data && p.readable[p.Data-1] == p.Data-1
}

// rebuild computes the shards without(0) to without(Parity-1) from the others, and returns those that differ from their rows.
func (p *proof) rebuild(without func(i int) int) (differing []int, err error) {
	parts := slices.Clone(p.rows)
	for i, spare := range p.spare {
		parts[without(i)] = spare[:0]
	}
	if err := p.codec.Reconstruct(parts); err != nil {
		return nil, err
	}
	for i := range p.spare {
		if number := without(i); !bytes.Equal(parts[number], p.rows[number]) {
			differing = append(differing, number)
		}
	}
	return differing, nil
}

// wrong blames the parity only if all data shards are known to be right.
func (p *proof) wrong() (numbers []int) {
	for _, number := range p.readable {
		if number < p.Data && p.sums[number] != p.Pieces[number].Sum {
			numbers = append(numbers, number)
		}
	}
	if len(numbers) > 0 || !p.hasData() {
		return numbers
	}
	return slices.DeleteFunc(slices.Clone(p.readable), func(number int) bool { return !p.differs[number] })
}
