package scrub

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/disk/vfs"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/storage"
)

func TestFragmentsStaySoundWhenATwinIsReleasedDuringAPass(t *testing.T) {
	set := openSet(t, vfs.NewMem())
	defer set.Close()
	column := erasure.Column{Set: 7, Epoch: 2, First: 4, Scheme: erasure.Scheme{Data: 2, Parity: 1}}
	draft, err := set.BeginTwin(4, "", erasure.ColumnState{Column: column}, blob.Placement{}, time.Unix(1e9, 0), 0)
	if err != nil {
		t.Fatal(err)
	}
	defer draft.Close()
	if err := draft.Finish(nil); err != nil {
		t.Fatal(err)
	}
	v, err := set.InstallColumn(4, draft, nil)
	if err != nil {
		t.Fatal(err)
	}
	l := stripe.Layout{Scheme: column.Scheme, First: column.First, Bytes: 2 * stripe.MinPieceBytes}
	header, err := l.Encode(l.Split(make([]byte, l.BufferBytes())))
	check := checkFragments(v)
	if err = errors.Join(err, v.Exclusive(func(l *storage.Log) error { return l.Release([]byte("{}")) })); err != nil {
		t.Fatal(err)
	}
	n := &storage.Needle{Key: 1, Checksum: header.Sums[0], Pairs: fmt.Appendf(nil, "{%q:%q}", stripe.Pair, header.Text(1))}
	if err := check(n, stripe.MinPieceBytes); err != nil {
		t.Errorf("a sound fragment: %v", err)
	}
	if n.Checksum++; check(n, stripe.MinPieceBytes) == nil {
		t.Error("a fragment with other bytes passes")
	}
}
