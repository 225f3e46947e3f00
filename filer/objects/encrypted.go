package objects

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// veil is what a row has of an encrypted object, upload or part, and the key that opens it. Copies of an Object share it, so nobody changes it.
type veil struct {
	envelope sse.Envelope // "" for a part, which has the key of its upload
	etag     string       // stored in the place of the ETag
	digests  string       // the ETag and the checksums, sealed; "" for an upload

	key     *sse.Key // nil until reveal, and if that has failed
	failure error    // why there is no key
	md5     string   // the ETag that a plain object would have
}

// Hashed marks a content whose MD5 Blobs need not compute.
type Hashed interface{ SkipMD5() }

// Unlock checks that the content of an object can be read or, of an upload, written. customer is the client's key, or nil.
// The function that chooses the bytes for Get passes such a key here. Errors: those of package sse.
func (o *Object) Unlock(customer *sse.CustomerKey) error {
	switch {
	case o.veil == nil && customer != nil:
		return sse.ErrCustomerKeyUnused
	case o.veil == nil:
		return nil
	case o.veil.failure != nil:
		return o.veil.failure
	case o.veil.key == nil:
		return errPartial
	case customer == nil && o.veil.key.IsUnlocked():
		return nil
	}
	v := *o.veil
	var err error
	if v.key, err = v.key.Unlock(customer); err == nil {
		o.veil = &v
	}
	return err
}

// PlainETag returns the ETag that the object would have without encryption. It differs from ETag only with a key of the client.
func (o *Object) PlainETag() string {
	if o.veil == nil {
		return o.ETag
	}
	return o.veil.md5
}

// StoredSize returns the bytes of the content as it is stored. The object must have been read with its content.
func (o *Object) StoredSize() (n int64) {
	if o.veil == nil {
		return o.Size
	}
	for i := range o.content.streams {
		n += sse.StoredSize(o.content.streams[i].Size)
	}
	return n
}

// conceal seals the ETag and the checksums for the row. It follows the last change of them.
func (o *Object) conceal() {
	if o.veil == nil {
		return
	}
	v := *o.veil
	digests := codec.AppendText(nil, o.ETag)
	for _, c := range o.Checksums {
		digests = codec.AppendText(digests, c.Value)
	}
	v.md5, v.etag, v.digests = o.ETag, v.key.MaskETag(o.ETag), string(v.key.SealDigests(digests, o.about()))
	if o.Encryption.Mode == sse.Customer { // listings show the ETag to clients without the key
		if o.Parts > 0 {
			v.etag = o.ETag // the parts' ETags were masked
		}
		o.ETag = v.etag
	}
	o.veil = &v
}

// about is what the digests are bound to. It authenticates the size, so a shortened object is an error.
func (o *Object) about() []byte { return binary.BigEndian.AppendUint64(nil, uint64(o.Size)) }

// revealWith gives a decoded row its key, its ETag and its checksums. After a failure the masked ETag stays, and Unlock reports the failure.
// So such an object can still be listed and deleted.
func (o *Object) revealWith(key *sse.Key, failure error) {
	v := *o.veil
	if o.veil = &v; failure == nil && v.digests != "" {
		var digests []byte
		if digests, failure = key.OpenDigests([]byte(v.digests), o.about()); failure == nil {
			d := codec.NewDecoder(digests)
			if v.md5 = d.Text(); o.Encryption.Mode != sse.Customer {
				o.ETag = v.md5
			}
			for i := range o.Checksums {
				o.Checksums[i].Value = d.Text()
			}
		}
	}
	if v.failure = failure; failure == nil {
		v.key = key
	}
}

// RevealParts gives the parts of an encrypted upload or object their ETags and checksums, which Buckets.Parts leaves masked.
func (o *Object) RevealParts(parts []Part) error {
	for i := range parts {
		p := &parts[i]
		if (p.veil == nil) != (o.veil == nil) {
			return fmt.Errorf("part %d: %w", p.Number, errValue)
		}
		if p.veil == nil {
			continue
		}
		if p.revealWith(o.veil.key, o.veil.failure); p.veil.failure != nil {
			return p.veil.failure
		}
	}
	return nil
}

// crypter encrypts and decrypts the objects of one store.
type crypter struct {
	ring   *sse.Ring // nil refuses encryption
	hashes *hashes
}

// reveal opens the key of an object that was read before a time. o may be nil or plain.
func (c *crypter) reveal(ctx context.Context, o *Object, read time.Time) error {
	if o == nil || o.veil == nil {
		return nil
	}
	if c.ring == nil {
		o.revealWith(nil, sse.ErrNoSecret)
		return nil
	}
	key, err := c.ring.Open(ctx, o.Encryption.Mode, o.veil.envelope, read)
	if err != nil && !sse.IsLasting(err) {
		return err
	}
	o.revealWith(key, err)
	return nil
}

// revealed is reveal for the result of a read.
func (c *crypter) revealed(ctx context.Context, o *Object, err error) (*Object, error) {
	if err == nil && o != nil && o.veil != nil {
		if err := c.reveal(ctx, o, time.Now()); err != nil {
			return nil, err
		}
	}
	return o, err
}

// begin gives a new object or upload its encryption, and a new key if it needs one.
func (c *crypter) begin(ctx context.Context, in *Bucket, o *Object) error {
	choice := in.Encryption.Apply(o.Encryption)
	o.Encryption, o.veil = choice.Stored(), nil
	switch {
	case choice.Mode == sse.None:
		return nil
	case choice.Mode == sse.Customer && in.Encryption.BlocksCustomer:
		return ErrCustomerKeysBlocked
	case c.ring == nil:
		return sse.ErrNoSecret
	}
	key, envelope, err := c.ring.NewKey(ctx, choice)
	if err == nil {
		o.veil = &veil{envelope: envelope, key: key}
	}
	return err
}

// contents moves the bytes of objects to and from Blobs, and encrypts and decrypts them on the way.
type contents struct {
	blobs   Blobs
	rows    store.Buckets // has the chunks of parts
	crypter *crypter
	now     func() time.Time
	lists   *chunkLists
}

// upload stores a body, and describes it in o. If o has a veil, its key must be unlocked.
func (c *contents) upload(ctx context.Context, bucket, key string, o *Object, body io.Reader, size int64) (*Upload, error) {
	if o.veil == nil {
		up, err := c.blobs.Upload(ctx, bucket, key, body, size)
		if err == nil {
			o.Size, o.ETag, o.content = up.Size, hex.EncodeToString(up.MD5[:]), inChunks(up.Chunks, nil)
		}
		return up, err
	}
	sums := c.crypter.hashes.begin(body, size)
	encrypter := o.veil.key.Encrypt(body, sums.add)
	if size > 0 {
		size = sse.StoredSize(size)
	}
	up, err := c.blobs.Upload(ctx, bucket, key, ciphertext{encrypter}, size)
	stream, md5 := encrypter.Finish(), sums.finish()
	if err == nil {
		o.Size, o.ETag, o.content = stream.Size, hex.EncodeToString(md5), inChunks(up.Chunks, []sse.Stream{stream})
	}
	return up, err
}

type ciphertext struct{ io.Reader }

// SkipMD5 implements Hashed.
func (ciphertext) SkipMD5() {}

// openPlain reads plain bytes of an object.
func (c *contents) openPlain(ctx context.Context, bucket string, o *Object, start, length int64) (io.ReadCloser, error) {
	if o.veil == nil {
		return c.open(ctx, bucket, o, start, length)
	}
	if err := o.Unlock(nil); err != nil {
		return nil, err
	}
	if o.lacksContent() {
		return nil, errPartial
	}
	return o.veil.key.Decrypt(o.content.streams, start, length, func(start, length int64) (io.ReadCloser, error) {
		return c.open(ctx, bucket, o, start, length)
	})
}

// Stored opens the content of a version as it is stored, without decrypting it. o is a result of Head. See PutOptions.CopyOf. Errors: ErrGone.
func (v Versions) Stored(ctx context.Context, bucket string, o *Object) (io.ReadCloser, error) {
	return v.contents.open(ctx, bucket, o, 0, o.StoredSize())
}

// uploadCopy stores the encrypted content of from again, and describes it in o. It needs no key.
func (c *contents) uploadCopy(ctx context.Context, bucket, key string, o, from *Object, stored io.Reader) (*Upload, error) {
	up, err := c.blobs.Upload(ctx, bucket, key, ciphertext{stored}, from.StoredSize())
	if err != nil {
		return nil, err
	}
	if up.Size != from.StoredSize() {
		up.Settle(io.ErrUnexpectedEOF)
		return nil, io.ErrUnexpectedEOF
	}
	o.Size, o.ETag, o.Checksums, o.Encryption, o.veil = from.Size, from.ETag, from.Checksums, from.Encryption, from.veil
	o.content = inChunks(up.Chunks, from.content.streams)
	return up, nil
}

func (o *Object) envelope() sse.Envelope {
	if o.veil == nil {
		return ""
	}
	return o.veil.envelope
}
