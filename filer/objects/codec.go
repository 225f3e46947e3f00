package objects

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"time"
	"unsafe"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/bucket/sse"
)

// The first byte of a value says what it is, and in which layout (filer/FORMAT.md). The tree's entries begin with less.
const (
	headLayout     = 0x81
	contentLayout  = 0x82
	bucketLayout   = 0x83
	extendedLayout = 0x84 // of a bucket
	fieldsLayout   = 0x85 // of an extended bucket with numbered fields
	aliasLayout    = 0x86
	markLayout     = 0x87
	noteLayout     = 0x88
)

// errValue says that a value is none that this program writes.
var errValue = errors.New("damaged record of a bucket")

// Flags of a head.
const (
	flagDeleted   = 1 << iota // a delete marker
	flagHold                  // a legal hold is on
	flagLineage               // the head has a lineage, and the fraction of a second of its lock
	flagACL                   // the head has an access control list
	flagEncrypted             // the head has the fields of encryption. Older releases refuse it, and so never serve ciphertext
	flagFields                // the head has numbered fields. Release 0.3.0 refuses it
	flagsKnown    = 1<<iota - 1
)

// maxChunksInHead is how many chunks or stripes may be in the head of an object: a listing reads past them.
const maxChunksInHead = 4

// maxBytesInHead is how long a content that lies in its record may be to be in the head: about what such chunks take.
const maxBytesInHead = 256

// content says where the bytes of an object are: in chunks, or in the parts of an upload.
type content struct {
	chunks  []codec.Chunk
	upload  string // "" for none
	parts   []partSize
	streams []sse.Stream // nil without encryption
	striped bool         // the chunks or the parts have stripes. The head says so, also without its body
}

// partSize is a part of an object. What else is known of it is in its row.
type partSize struct {
	number int
	size   int64
}

// Kinds of contents.
const (
	contentInBody  = 0
	contentBytes   = 1 // the bytes themselves
	contentChunks  = 2
	contentParts   = 3
	contentPieces  = 4 // chunks of any kind: of files that were written at an offset, and then became objects
	contentStreams = 5 // the streams of an encrypted content, followed by one of the other kinds
	contentItems   = 6 // stripes and chunks
)

// bytes returns the bytes of a content that lies in the record, "" for any other.
func (c *content) bytes() string {
	if len(c.chunks) != 1 {
		return ""
	}
	return c.chunks[0].Data
}

// castagnoli is that of the checksum of such a content: blobs have one, too.
var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func appendStreams(b []byte, streams []sse.Stream) []byte {
	if streams != nil {
		b = binary.AppendUvarint(append(b, contentStreams), uint64(len(streams)))
		for i := range streams {
			b = append(binary.AppendUvarint(b, uint64(streams[i].Size)), streams[i].Salt[:]...)
		}
	}
	return b
}

// decodeKind reads the streams, if there are any, and returns the kind that follows.
func (c *content) decodeKind(d *codec.Decoder) byte {
	kind := d.Byte()
	if kind != contentStreams {
		return kind
	}
	c.streams = make([]sse.Stream, d.Count(1+sse.SaltBytes))
	for i := range c.streams {
		c.streams[i].Size = d.Size()
		copy(c.streams[i].Salt[:], d.Take(sse.SaltBytes))
	}
	return d.Byte()
}

func (c *content) append(b []byte) []byte {
	b = appendStreams(b, c.streams)
	if data := c.bytes(); data != "" {
		b = codec.AppendText(append(b, contentBytes), data)
		return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[len(b)-len(data):], castagnoli))
	}
	if hasFragments(c.chunks) {
		return appendItems(append(b, contentItems), c.chunks)
	}
	if c.upload == "" && slices.ContainsFunc(c.chunks, func(c codec.Chunk) bool { return !c.IsBlob() }) {
		return codec.AppendPieces(append(b, contentPieces), c.chunks)
	}
	if c.upload == "" {
		return codec.AppendChunks(append(b, contentChunks), c.chunks)
	}
	b = codec.AppendText(append(b, contentParts), c.upload)
	b = binary.AppendUvarint(b, uint64(len(c.parts)))
	for _, p := range c.parts {
		b = binary.AppendUvarint(b, uint64(p.number))
		b = binary.AppendUvarint(b, uint64(p.size))
	}
	return b
}

func (c *content) decode(kind byte, d *codec.Decoder) {
	switch kind {
	case contentBytes:
		data := d.Take(d.Count(1))
		sum := d.Take(4)
		if len(data) == 0 || sum == nil || crc32.Checksum(data, castagnoli) != binary.BigEndian.Uint32(sum) {
			d.Fail()
			return
		}
		c.chunks = []codec.Chunk{{Size: int64(len(data)), Data: unsafe.String(&data[0], len(data))}} // a store gives each row away
	case contentChunks:
		c.chunks = d.Chunks()
	case contentPieces:
		c.chunks = d.Pieces()
	case contentItems:
		c.chunks = decodeItems(d)
	case contentParts:
		if c.upload = d.Text(); c.upload == "" {
			d.Fail()
		}
		c.parts = make([]partSize, d.Count(2))
		for i := range c.parts {
			c.parts[i] = partSize{number: int(d.Uint32()), size: d.Size()}
		}
	default:
		d.Fail()
	}
}

// encode returns the two halves of an object's value. The body is nil if all fits into the head.
func (o *Object) encode() (head, body []byte) {
	b := append(make([]byte, 0, 256), headLayout, 0)
	if o.DeleteMarker {
		b[1] |= flagDeleted
	}
	if o.Lock.Hold {
		b[1] |= flagHold
	}
	b = binary.AppendVarint(b, o.Modified.UnixNano())
	b = binary.AppendUvarint(b, uint64(o.Size))
	etag := o.ETag
	if o.veil != nil {
		etag = o.veil.etag
	}
	for _, text := range []string{etag, o.VersionID, o.Owner, o.StorageClass, o.WriteID, o.Lock.Mode} {
		b = codec.AppendText(b, text)
	}
	until := int64(0)
	if !o.Lock.Until.IsZero() {
		until = o.Lock.Until.Unix()
	}
	b = binary.AppendVarint(b, until)
	if l := o.lineage; l != (lineage{}) || o.Lock.Until.Nanosecond() != 0 {
		b[1] |= flagLineage
		b = binary.AppendVarint(binary.AppendVarint(binary.AppendUvarint(b, l.generation), l.previous), l.born)
		b = binary.AppendUvarint(b, uint64(o.Lock.Until.Nanosecond()))
	}
	b = binary.AppendUvarint(b, uint64(len(o.Checksums)))
	for _, c := range o.Checksums {
		composite := byte(0)
		if c.Composite {
			composite = 1
		}
		if o.veil != nil {
			c.Value = "" // it is among the sealed digests
		}
		b = codec.AppendText(codec.AppendText(append(b, composite), c.Algorithm), c.Value)
	}
	if o.veil != nil {
		b[1] |= flagEncrypted
		b = codec.AppendText(append(b, byte(o.Encryption.Mode)), o.Encryption.Key)
		b = codec.AppendText(codec.AppendText(b, string(o.veil.envelope)), o.veil.digests)
	}
	if o.hasFields() {
		b[1] |= flagFields
		b = objectFields.append(b, o, o.unknown)
	}
	for _, texts := range []map[string]string{o.Headers, o.Metadata, o.Tags} {
		b = codec.AppendTexts(b, texts)
	}
	if o.ACL != "" {
		b[1] |= flagACL
		b = codec.AppendText(b, o.ACL)
	}
	b = binary.AppendUvarint(b, uint64(o.Parts))
	if countItems(o.content.chunks) <= maxChunksInHead && o.content.upload == "" && len(o.content.streams) <= 1 && len(o.content.bytes()) <= maxBytesInHead {
		return o.content.append(b), nil
	}
	body = append(make([]byte, 0, 16+len(o.content.bytes())), contentLayout)
	if len(o.content.streams) > 1 {
		return append(b, contentInBody), o.content.append(body)
	}
	// A single stream stays in the head, because a completion reads only the heads of its parts.
	place := o.content
	place.streams = nil
	return append(appendStreams(b, o.content.streams), contentInBody), place.append(body)
}

// decodeBrief reads what listings of S3 show of an object, which is the first part of its head. The rest of the head is left in
// the decoder. Texts lie in the head from now on: a store gives each row away.
func (o *Object) decodeBrief(head []byte) (_ *codec.Decoder, err error) {
	if len(head) < 2 || head[0] != headLayout || head[1] > flagsKnown {
		return nil, fmt.Errorf("%w: unknown layout", errValue)
	}
	d := codec.NewSharing(head[2:])
	o.DeleteMarker, o.Lock.Hold = head[1]&flagDeleted != 0, head[1]&flagHold != 0
	o.Modified = time.Unix(0, d.Varint())
	o.Size = d.Size()
	for _, text := range []*string{&o.ETag, &o.VersionID, &o.Owner, &o.StorageClass, &o.WriteID, &o.Lock.Mode} {
		*text = d.Text()
	}
	until, nanos := d.Varint(), uint32(0)
	if head[1]&flagLineage != 0 {
		o.lineage, nanos = lineage{generation: d.Uvarint(), previous: d.Varint(), born: d.Varint()}, d.Uint32()
	}
	if nanos >= 1e9 || o.lineage.generation > maxGeneration {
		d.Fail()
	} else if until != 0 {
		o.Lock.Until = time.Unix(until, int64(nanos))
	}
	if n := d.Count(3); n > 0 {
		o.Checksums = make([]Checksum, n)
		for i := range o.Checksums {
			o.Checksums[i] = Checksum{Composite: d.Byte() == 1, Algorithm: d.Text(), Value: d.Text()}
		}
	}
	if head[1]&flagEncrypted != 0 {
		o.Encryption = sse.Choice{Mode: sse.Mode(d.Byte()), Key: d.Text()}
		o.veil = &veil{etag: o.ETag, envelope: sse.Envelope(d.Text()), digests: d.Text()}
		if o.Encryption.Mode == sse.None || o.Encryption.Mode > sse.Customer {
			d.Fail()
		}
	}
	if head[1]&flagFields != 0 { // listings read them, too: a required field may change what the fields above mean
		if o.unknown, err = objectFields.decode(d, o); err != nil {
			return nil, err
		}
	}
	if d.Bad() {
		return nil, errValue
	}
	return d, nil
}

// decodeObject reads the head of an object, and its body if there is one here. Anything that encode does not write is
// errValue.
func decodeObject(head, body []byte) (*Object, error) {
	o := &Object{}
	d, err := o.decodeBrief(head)
	if err != nil {
		return nil, err
	}
	for _, texts := range []*map[string]string{&o.Headers, &o.Metadata, &o.Tags} {
		*texts = d.Texts()
	}
	if head[1]&flagACL != 0 {
		o.ACL = d.Text()
	}
	o.Parts = int(d.Uint32())
	kind := o.content.decodeKind(d)
	if kind != contentInBody {
		o.content.decode(kind, d)
	} else if body != nil {
		c, err := decodeContent(body)
		if err != nil {
			return nil, err
		}
		if c.streams == nil {
			c.streams = o.content.streams
		}
		c.striped = o.content.striped
		o.content = c
	}
	if !o.content.striped && hasFragments(o.content.chunks) {
		return nil, errValue
	}
	if data := o.content.bytes(); !d.Done() || (kind != contentInBody || body != nil) && !o.fitsStreams() || data != "" && o.StoredSize() != int64(len(data)) {
		return nil, errValue
	}
	return o, nil
}

// fitsStreams reports whether the streams agree with the size and with the place of the content. An upload has neither.
func (o *Object) fitsStreams() bool {
	c := &o.content
	if o.veil == nil || c.streams == nil {
		return c.streams == nil && (o.veil == nil || len(c.chunks) == 0 && c.upload == "")
	}
	left, stored := o.Size, o.StoredSize()
	for i := range c.streams {
		if left -= c.streams[i].Size; left < 0 {
			return false
		}
	}
	for i := range c.chunks {
		stored -= c.chunks[i].Size
	}
	if c.upload != "" {
		return left == 0 && slices.EqualFunc(c.parts, c.streams, func(p partSize, s sse.Stream) bool { return p.size == s.Size })
	}
	return left == 0 && stored == 0
}

func decodeContent(body []byte) (c content, err error) {
	if len(body) < 2 || body[0] != contentLayout {
		return c, fmt.Errorf("%w: unknown layout of a content", errValue)
	}
	d := codec.NewDecoder(body[1:])
	if c.decode(c.decodeKind(d), d); !d.Done() {
		return c, errValue
	}
	return c, nil
}

func (b *Bucket) encode() []byte {
	v := binary.AppendVarint([]byte{bucketLayout}, b.Created.UnixNano())
	v = codec.AppendTexts(codec.AppendText(v, b.Owner), b.Settings)
	if !b.isExtended() {
		return v
	}
	v[0] = extendedLayout
	locking := byte(0)
	if b.Locking.Enabled {
		locking = 1
	}
	v = codec.AppendText(append(codec.AppendText(v, string(b.Versioning)), locking), b.Locking.Mode)
	for _, n := range []int64{int64(b.Locking.Days), int64(b.Locking.Years), b.Quota.Objects, b.Quota.Bytes} {
		v = binary.AppendUvarint(v, uint64(n))
	}
	v = codec.AppendText(codec.AppendText(v, b.Lifecycle), b.Ownership)
	if v = appendRule(v, b.Encryption); !b.hasFields() {
		return v
	}
	v[0] = fieldsLayout
	return bucketFields.append(v, b, b.unknown)
}

// Flags of a bucket's encryption.
const (
	ruleBucketKey = 1 << iota
	ruleBlocksCustomer
)

func appendRule(v []byte, r sse.Rule) []byte {
	flags := byte(0)
	if r.BucketKey {
		flags |= ruleBucketKey
	}
	if r.BlocksCustomer {
		flags |= ruleBlocksCustomer
	}
	return codec.AppendText(append(v, byte(r.Mode), flags), r.KeyID)
}

func decodeRule(d *codec.Decoder) sse.Rule {
	mode, flags := sse.Mode(d.Byte()), d.Byte()
	if mode > sse.KMS || flags > ruleBucketKey|ruleBlocksCustomer {
		d.Fail()
	}
	return sse.Rule{Mode: mode, KeyID: d.Text(), BucketKey: flags&ruleBucketKey != 0, BlocksCustomer: flags&ruleBlocksCustomer != 0}
}

func decodeBucket(name string, value []byte) (_ *Bucket, err error) {
	if len(value) == 0 || value[0] != bucketLayout && !IsExtended(value) {
		return nil, fmt.Errorf("bucket %s: %w: unknown layout", name, errValue)
	}
	d := codec.NewDecoder(value[1:])
	b := &Bucket{Name: name, Created: time.Unix(0, d.Varint()), Owner: d.Text(), Settings: d.Texts(), extended: IsExtended(value)}
	if b.extended {
		b.Versioning = Versioning(d.Text())
		b.Locking = Locking{Enabled: d.Byte() == 1, Mode: d.Text(), Days: int(d.Uint32()), Years: int(d.Uint32())}
		b.Quota, b.Lifecycle, b.Ownership = store.Usage{Objects: d.Size(), Bytes: d.Size()}, d.Text(), d.Text()
		b.Encryption = decodeRule(d)
	}
	if value[0] == fieldsLayout {
		if b.unknown, err = bucketFields.decode(d, b); err != nil {
			return nil, fmt.Errorf("bucket %s: %w", name, err)
		}
	}
	if !d.Done() || b.Versioning != Unversioned && b.Versioning != Enabled && b.Versioning != Suspended {
		return nil, fmt.Errorf("bucket %s: %w", name, errValue)
	}
	return b, nil
}

// IsExtended is store.Options.IsExtended.
func IsExtended(value []byte) bool {
	return len(value) > 0 && (value[0] == extendedLayout || value[0] == fieldsLayout)
}

// IsMarker is store.Options.IsMarker.
func IsMarker(head []byte) bool {
	return len(head) > 1 && head[0] == headLayout && head[1]&flagDeleted != 0
}

// IsRow reports whether a value is the head or the body of a bucket's row, and none of the tree.
func IsRow(value []byte) bool { return len(value) > 0 && value[0] >= 0x80 }

// FIDs returns the chunks that the head or the body of a row refers to. Those of parts are their own rows'.
func FIDs(value []byte) ([]string, error) {
	chunks, err := ChunksIn(value)
	return codec.FIDs(chunks), err
}

// ChunksIn is FIDs for a backup, which has to tell the fragments of stripes from other chunks.
func ChunksIn(value []byte) ([]codec.Chunk, error) {
	var c content
	if len(value) > 0 && value[0] >= aliasLayout && value[0] <= noteLayout {
		return nil, nil
	}
	if len(value) > 0 && value[0] == contentLayout {
		var err error
		if c, err = decodeContent(value); err != nil {
			return nil, err
		}
	} else {
		o, err := decodeObject(value, nil)
		if err != nil {
			return nil, err
		}
		c = o.content
	}
	return c.chunks, nil
}

func (c *content) fids() []string { return codec.FIDs(c.chunks) }

// lacksVersionID reads only the beginning of a head. It is false if that can't be read.
func lacksVersionID(head []byte) bool {
	if len(head) < 2 || head[0] != headLayout {
		return false
	}
	d := codec.NewSharing(head[2:])
	d.Varint() // the time
	d.Size()
	d.Text() // the ETag
	return d.Text() == "" && !d.Bad()
}

// SizeOf returns the size of an object from the head of its row, or 0 if the head can't be read.
func SizeOf(head []byte) int64 {
	if len(head) < 2 || head[0] != headLayout {
		return 0
	}
	d := codec.NewDecoder(head[2:])
	d.Varint() // the time
	return d.Size()
}
