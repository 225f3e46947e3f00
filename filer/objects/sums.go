package objects

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"time"

	"weed/filer/store"
)

// One call of Sums ends after so many keys, or after it has read so much content, or has waited so long for volumes.
const summedKeys, summedBytes, summedTime = 10_000, 256 << 20, 30 * time.Second

// shown is the digest of all that S3 shows of a version. File ids and wrapped keys differ between sites, and are left out.
func (o *Object) shown() Sum {
	shown := *o
	if shown.content = (content{}); o.veil != nil {
		shown.veil = &veil{etag: o.veil.etag, digests: o.veil.digests}
	}
	head, _ := shown.encode()
	return sumOf(head)
}

// identity is the digest of what never changes in a version. It has the time, because two contents can be made to have one MD5.
func (o *Object) identity() Sum {
	fixed := Object{VersionID: o.VersionID, DeleteMarker: o.DeleteMarker, Modified: o.Modified, Size: o.Size, ETag: o.ETag, Checksums: o.Checksums,
		Parts: o.Parts, lineage: o.lineage, veil: o.veil}
	fixed.Encryption.Mode, fixed.Encryption.Key = o.Encryption.Mode, o.Encryption.Key
	return fixed.shown()
}

// withContent adds the stored content of a version to a digest.
func (l Link) withContent(ctx context.Context, sum Sum, o *Object) (Sum, error) {
	if o.Size == 0 {
		return sum, nil
	}
	if err := l.probe(ctx, o); err != nil { // each read would wait for a volume that is gone
		return sum, err
	}
	body, err := l.b.Versions().Stored(ctx, l.bucket, o)
	if err != nil {
		return sum, err
	}
	defer body.Close()
	hash := sha256.New()
	_, err = io.Copy(hash, body)
	return sumOf(hash.Sum(sum[:])), err
}

// withKey changes a digest if this site can't decrypt the version. Each site has its own named keys, and a deletion of one does not follow.
func (l Link) withKey(ctx context.Context, sum Sum, o *Object, read time.Time) (Sum, error) {
	if o.veil == nil {
		return sum, nil
	}
	opened := *o
	opened.Checksums = slices.Clone(o.Checksums) // reveal fills them in
	if err := l.b.crypter.reveal(ctx, &opened, read); err != nil || opened.veil.failure == nil {
		return sum, err
	}
	return sumOf(append(sum[:], "without its key"...)), nil
}

// unequal is the digest of what can't be read. It equals no other digest.
func unequal() Sum { return sumOf([]byte(rand.Text())) }

// KeySum is the digest of all versions of a key.
type KeySum struct {
	Key   string
	Sum   Sum
	Bytes int64
	// Unreadable says that a link that is Probing has found volumes of the key down or gone.
	Unreadable bool
}

// Sums returns the digests of the first keys with from <= key < to; to "" is after the last key. next is from of the rest, or "" if there
// is none. The digests are computed from the rows, and with deep from the contents, so damage shows as a difference.
func (l Link) Sums(ctx context.Context, from, to string, deep bool) (sums []KeySum, next string, err error) {
	want, read, waited := below("", from), int64(0), time.Duration(0)
	if want.Bodies = deep || l.probes; to == from+"\x00" {
		want = oneKey(0, from, scannedAtOnce, want.Bodies)
	}
	for more := true; more; {
		page, err := l.b.Versions().rows(ctx, l.bucket, want)
		if err != nil {
			return nil, "", err
		}
		for i, at := 0, time.Now(); i < len(page.Rows); i++ {
			row := &page.Rows[i]
			if len(sums) == 0 || sums[len(sums)-1].Key != row.Key {
				if to != "" && row.Key >= to {
					return sums, "", nil
				}
				if len(sums) == summedKeys || read >= summedBytes || waited >= summedTime {
					return sums, row.Key, nil
				}
				sums = append(sums, KeySum{Key: row.Key})
			}
			key, sum := &sums[len(sums)-1], Sum{}
			o, damage := objectOf(row)
			if damage == nil {
				if sum, err = l.withKey(ctx, o.shown(), o, at); err != nil {
					return nil, "", err
				}
				if key.Bytes += o.Size; deep {
					sum, damage = l.withContent(ctx, sum, o)
					read += o.Size
				}
			}
			if o != nil && l.probes && !key.Unreadable {
				began := time.Now()
				if key.Unreadable, err = l.isUnreadable(ctx, o); err != nil {
					return nil, "", err
				}
				waited += time.Since(began)
			}
			if damage != nil || key.Unreadable {
				sum = unequal()
			}
			key.Sum = sumOf(append(key.Sum[:], sum[:]...))
		}
		want.From, more = page.Next, page.More
	}
	return sums, "", ctx.Err()
}

// Entry stands for a version in a comparison.
type Entry struct {
	Generation      uint64
	Identity, Shown Sum
}

func allVersions(key string, bodies bool) store.PageRequest {
	return oneKey(0, key, scannedAtOnce, bodies)
}

// Entries returns the versions of a key. With deep, their identities include their contents.
func (l Link) Entries(ctx context.Context, key string, deep bool) (entries []Entry, _ error) {
	if err := checkKey(key); err != nil {
		return nil, err
	}
	for v, err := range l.b.Versions().scan(ctx, l.bucket, allVersions(key, deep || l.probes), false) {
		if err != nil {
			return nil, err
		}
		e, err := l.entryOf(ctx, &v.Object, deep)
		if err == nil && l.probes {
			err = l.probe(ctx, &v.Object)
		}
		if errors.Is(err, ErrUnavailable) {
			return nil, err
		} else if err != nil {
			e.Identity = unequal()
		}
		entries = append(entries, e)
	}
	return entries, nil
}

func (l Link) entryOf(ctx context.Context, o *Object, deep bool) (e Entry, err error) {
	if e = (Entry{o.lineage.generation, o.identity(), o.shown()}); deep {
		if e.Identity, err = l.withKey(ctx, e.Identity, o, time.Now()); err == nil {
			e.Identity, err = l.withContent(ctx, e.Identity, o)
		}
	}
	return e, err
}
