package minio

import (
	"bytes"
	"errors"
	"fmt"
	"time"

	"github.com/tinylib/msgp/msgp"
)

// ErrMetaFormat says that the versions of a key can't be read from a drive.
var ErrMetaFormat = errors.New("its xl.meta is damaged, or does not have the format 1.3, which MinIO has written since the end of 2021")

// A Version is an entry of xl.meta. It may be a delete marker, or a version that MinIO has yet to remove.
type Version struct {
	ID       string
	Modified time.Time
}

// parseMeta reads these parts of xl.meta. All but the first eight bytes are MessagePack.
//
//	"XL2 ", 1, 3                  two numbers of 16 bits, little-endian
//	a binary value with:
//	    two numbers of formats, and the number of versions
//	    for each version, two binary values. The first has an array that begins with the UUID and the time in nanoseconds
func parseMeta(meta []byte) (all []Version, _ error) {
	rest, ok := bytes.CutPrefix(meta, []byte("XL2 \x01\x00\x03\x00"))
	rest, _, err := msgp.ReadBytesZC(rest)
	var count uint64
	for i := 0; i < 3 && err == nil; i++ {
		count, rest, err = msgp.ReadUint64Bytes(rest)
	}
	for ok = ok && err == nil; ok && count > 0; count-- {
		header, body, err1 := msgp.ReadBytesZC(rest)
		_, rest, err = msgp.ReadBytesZC(body)
		v, err2 := parseVersion(header)
		all, ok = append(all, v), errors.Join(err, err1, err2) == nil
	}
	if !ok {
		return nil, ErrMetaFormat
	}
	return all, nil
}

func parseVersion(header []byte) (Version, error) {
	var id [16]byte
	_, rest, err1 := msgp.ReadArrayHeaderBytes(header)
	rest, err2 := msgp.ReadExactBytes(rest, id[:])
	nanos, _, err3 := msgp.ReadInt64Bytes(rest)
	v := Version{ID: "null", Modified: time.Unix(0, nanos)}
	if id != [16]byte{} {
		v.ID = fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
	}
	return v, errors.Join(err1, err2, err3)
}
