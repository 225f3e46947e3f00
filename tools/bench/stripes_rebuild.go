package main

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/internal/blob"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

// The replaced disk has so many shards, or columns. With shorter pieces, the steps around each rebuild would take most of the time.
const rebuiltPieces, rebuiltPieceBytes = 2, 192 << 20

var sixAndTwo = erasure.Scheme{Data: 6, Parity: 2}

// spinningRebuild compares the rebuild of columns with the rebuild of shards.
func (b isolatedBench) spinningRebuild() error {
	var rates [2]float64
	for i, fill := range []func(*slowStore) (func() error, error){(*slowStore).fillColumns, (*slowStore).fillShards} {
		err := b.inScratch(func() error {
			return b.onSlowStore(surviveDisks, func(s *slowStore) error {
				if err := s.restart(0); err != nil {
					return err
				}
				whole, err := fill(s)
				if err == nil {
					rates[i], err = s.replace(whole)
				}
				return err
			})
		})
		if err != nil {
			return err
		}
		b.note("a replaced disk with "+[]string{"columns", "shards"}[i]+", of one disk's rate", rates[i], "%")
	}
	b.ratio("columns against shards", rates[0]/rates[1], 1)
	return nil
}

// fillShards returns a function that waits until all shards are there.
func (s *slowStore) fillShards() (whole func() error, err error) {
	var ids []uint32
	for n := range rebuiltPieces {
		fids, err := s.fill(fmt.Sprint("c", n), "002", sixAndTwo.Data*rebuiltPieceBytes>>22, 4<<20)
		id, _ := strconv.ParseUint(fids.volume, 10, 32)
		if ids = append(ids, uint32(id)); err != nil {
			return nil, err
		}
	}
	return func() error { return s.awaitAll(ids, true) }, s.encode(ids)
}

// fillColumns returns a function that waits until all fragments are there.
func (s *slowStore) fillColumns() (whole func() error, err error) {
	stripes := sixAndTwo.Data * rebuiltPieceBytes / stripe.MaxBytes
	for n := 0; n < rebuiltPieces && err == nil; n++ {
		err = s.disks.undelayed(func() error { return s.fillSet(fmt.Sprint("c", n), stripes) })
	}
	return func() error {
		return s.waitFor(3*time.Minute, func() error {
			n, err := countFragments("http://" + s.master.addr + "/vol/status")
			if want := rebuiltPieces * stripes * sixAndTwo.Shards(); err == nil && n != uint64(want) {
				err = fmt.Errorf("%d of %d fragments are there", n, want)
			}
			return err
		})
	}, err
}

func (s *slowStore) fillSet(collection string, stripes int) error {
	var a wire.StripeAssignment
	err := s.waitFor(time.Minute, func() (err error) {
		if err = s.client.SetCollectionErasure(s.ctx, collection, sixAndTwo.String()); err == nil {
			a, err = s.client.Columns().Assign(s.ctx, wire.AssignStripes{Collection: collection, Replication: "002", Count: stripes})
		}
		if err == nil && a.Count < stripes {
			err = errors.New("the master has no set")
		}
		return err
	})
	first, malformed := blob.ParseFileID(a.FID)
	if err = errors.Join(err, malformed); err != nil {
		return err
	}
	l := stripe.Layout{Scheme: sixAndTwo, First: first.Volume, Bytes: stripe.MaxBytes}
	fragments := l.Split(unsignedBody(l.BufferBytes()).bytes)
	header, err := l.Encode(fragments)
	var puts errgroup.Group
	puts.SetLimit(10 * len(fragments)) // so the columns differ in their orders, as they do behind a gateway
	for n := 0; n < stripes*len(fragments) && err == nil; n++ {
		i := n % len(fragments)
		fid := blob.FileID{Volume: l.Volume(i), Key: first.Key + blob.Key(n/len(fragments)), Cookie: first.Cookie}
		puts.Go(func() error { return s.client.Columns().Put(s.ctx, a.Set, fid, &header, fragments[i], nil) })
	}
	return errors.Join(err, puts.Wait())
}
