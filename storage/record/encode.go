package record

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io/fs"

	"weed/internal/blob"
)

// Encoded is a needle ready to be appended. It is in three parts, so that large data is never copied. Stamp fills in the
// time of the append.
type Encoded struct {
	version Version
	Size    Size
	Length  int64 // on disk, with padding
	Prefix  [HeaderSize + 4]byte
	PrefixN int
	Data    []byte
	Suffix  []byte // rest of the body, checksum, timestamp, padding
}

// EncodePut lays out a put. It reuses the memory of r.Suffix and aliases n.Data.
func (r *Encoded) EncodePut(version Version, n *Needle) error {
	if err := checkLengths(n); err != nil {
		return err
	}
	r.version, r.Data, r.Suffix = version, n.Data, r.Suffix[:0]
	binary.BigEndian.PutUint32(r.Prefix[0:], uint32(n.Cookie))
	binary.BigEndian.PutUint64(r.Prefix[4:], uint64(n.Key))
	if version == Version1 {
		r.Size, r.PrefixN = Size(len(n.Data)), HeaderSize
	} else {
		r.PrefixN = HeaderSize + 4
		binary.BigEndian.PutUint32(r.Prefix[16:], uint32(len(n.Data)))
		r.Suffix = appendAttributes(r.Suffix, n)
		r.Size = Size(4 + len(n.Data) + len(r.Suffix))
	}
	binary.BigEndian.PutUint32(r.Prefix[12:], uint32(r.Size))
	r.appendTrailer(n.Checksum)
	return nil
}

// UnknownChecksum is for a tombstone whose needle was not read. With 0, the tombstone would look like an empty blob of SeaweedFS.
const UnknownChecksum = 1

// EncodeDelete lays out a tombstone. checksum is that of the needle that it deletes, so that the log says
// which content went away.
func (r *Encoded) EncodeDelete(version Version, n *Needle, checksum uint32) {
	r.version, r.Size, r.Data, r.Suffix, r.PrefixN = version, 0, nil, r.Suffix[:0], HeaderSize
	binary.BigEndian.PutUint32(r.Prefix[0:], uint32(n.Cookie))
	binary.BigEndian.PutUint64(r.Prefix[4:], uint64(n.Key))
	binary.BigEndian.PutUint32(r.Prefix[12:], 0)
	r.appendTrailer(checksum)
}

// AppendBare appends a record without data and attributes to dst: a tombstone, or an empty blob.
func AppendBare(dst []byte, version Version, key blob.Key, cookie blob.Cookie, appendAtNs uint64, deleted bool) []byte {
	var r Encoded
	if n := (&Needle{Key: key, Cookie: cookie}); deleted {
		r.EncodeDelete(version, n, UnknownChecksum)
	} else {
		_ = r.EncodePut(version, n) // nothing in it can be too long
	}
	r.Stamp(appendAtNs | 1) // see BatchNumber
	return r.AppendTo(dst)
}

func (r *Encoded) appendTrailer(checksum uint32) {
	r.Suffix = binary.BigEndian.AppendUint32(r.Suffix, checksum)
	if r.version == Version3 {
		r.Suffix = binary.BigEndian.AppendUint64(r.Suffix, 0)
	}
	r.Length = LengthOf(r.version, r.Size)
	padding := int(r.Length) - r.PrefixN - len(r.Data) - len(r.Suffix)
	var zeros [Alignment]byte
	r.Suffix = append(r.Suffix, zeros[:padding]...)
}

// Stamp fills in the time of the append.
func (r *Encoded) Stamp(appendAtNs uint64) {
	if r.version == Version3 {
		at := HeaderSize + int(r.Size) + ChecksumSize - r.PrefixN - len(r.Data)
		binary.BigEndian.PutUint64(r.Suffix[at:], appendAtNs)
	}
}

// AppendTo appends the whole record to dst.
func (r *Encoded) AppendTo(dst []byte) []byte {
	dst = append(dst, r.Prefix[:r.PrefixN]...)
	dst = append(dst, r.Data...)
	return append(dst, r.Suffix...)
}

// appendAttributes appends the flags byte and the fields it announces.
func appendAttributes(dst []byte, n *Needle) []byte {
	at := len(dst)
	dst = append(dst, 0)
	var flags byte
	if n.Gzipped {
		flags |= flagGzip
	}
	if n.Manifest {
		flags |= flagManifest
	}
	if len(n.Name) > 0 {
		flags |= flagName
		dst = append(append(dst, byte(len(n.Name))), n.Name...)
	}
	if len(n.Mime) > 0 {
		flags |= flagMime
		dst = append(append(dst, byte(len(n.Mime))), n.Mime...)
	}
	if n.LastModified > 0 {
		flags |= flagLastModified
		t := uint64(n.LastModified)
		dst = append(dst, byte(t>>32), byte(t>>24), byte(t>>16), byte(t>>8), byte(t))
	}
	if !n.TTL.IsZero() {
		flags |= flagTTL
		count, unit := n.TTL.Bytes()
		dst = append(dst, count, unit)
	}
	if len(n.Pairs) > 0 {
		flags |= flagPairs
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(len(n.Pairs))), n.Pairs...)
	}
	dst[at] = flags
	return dst
}

func checkLengths(n *Needle) error {
	for _, field := range []struct {
		name       string
		length, up int
	}{
		{"data", len(n.Data), MaxDataSizeBytes},
		{"file name", len(n.Name), maxNameLength},
		{"media type", len(n.Mime), maxMimeLength},
		{"header pairs", len(n.Pairs), maxPairsLength},
	} {
		if field.length > field.up {
			return fmt.Errorf("%s of %d bytes, at most %d: %w", field.name, field.length, field.up, ErrTooLarge)
		}
	}
	if bytes.IndexByte(n.Pairs, 0) >= 0 { // recovery takes a sector of zeros there for one that was never written
		return fmt.Errorf("header pairs hold a zero byte, so they are not JSON: %w", fs.ErrInvalid)
	}
	if n.LastModified < 0 || n.LastModified >= 1<<40 {
		return fmt.Errorf("last modified at %d unix seconds does not fit 40 bits: %w", n.LastModified, ErrTooLarge)
	}
	return nil
}
