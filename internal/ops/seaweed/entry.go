// Package seaweed reads the file in which SeaweedFS's shell saves the tree of a filer (fs.meta.save), and writes its entries
// in the form that a filer of ours loads. The chunks stay where they are: in the volumes, which can be used in place.
//
// What differs is resolved on the way:
//
//   - Chunks may overlap there, in any order. The newest one counts, as it did for a reader.
//   - Small contents lie in the entries, and lists of very many chunks in blobs. Both become ordinary chunks.
//   - Hard links share their chunks there. Here each path has its own, so that deleting one never hurts the other.
//   - Directories below /buckets become S3 buckets.
//
// It also reads a filer's LevelDB, the users of S3, and security.toml. Encrypted contents are refused, since volume servers could not read them to anybody.
package seaweed

import (
	"encoding/base64"
	"fmt"
	"io/fs"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"weed/internal/blob"
)

// entry is one path of the tree, as SeaweedFS has saved it.
type entry struct {
	dir, name     string
	mode          fs.FileMode
	mtime, crtime time.Time
	uid, gid      uint32
	mime          string
	ttlSeconds    int64
	size          int64 // at least: a file may end in a gap
	md5           []byte
	target        string // of a symbolic link
	hardLink      string // the same for all paths that share a content, "" if there is one
	content       []byte // instead of chunks
	isRemote      bool   // it stands for a file of a remote storage
	tags          map[string][]byte
	chunks        []chunk
}

// chunk is a blob at some place of a file.
type chunk struct {
	fid          string
	key          uint64 // of the fid
	offset, size int64
	modified     int64 // unix nanoseconds: where chunks overlap, the newest counts
	etag         string
	encrypted    bool
	isList       bool // the blob holds further chunks
}

func (e *entry) path() string {
	if e.dir == "/" || e.dir == "" {
		return "/" + e.name
	}
	return e.dir + "/" + e.name
}

// ttl returns the time to live of volumes that an entry's blobs go to: its own if that is a count of one unit, else the
// shortest that outlasts it. SeaweedFS has any number of seconds, as the rules of buckets make them.
func (e *entry) ttl() (shortest blob.TTL) {
	if e.ttlSeconds <= 0 {
		return blob.TTL{}
	}
	for unit := blob.TTLYear; unit >= blob.TTLMinute; unit-- {
		one := int64(blob.TTL{Count: 1, Unit: unit}.Duration() / time.Second)
		if count := (e.ttlSeconds + one - 1) / one; count <= 255 {
			shortest = blob.TTL{Count: uint8(count), Unit: unit}
			if count*one == e.ttlSeconds {
				break
			}
		}
	}
	return shortest
}

// each calls take with each field of a message, number for number as filer.proto of SeaweedFS has them. Numbers are in
// value, texts and messages in data.
func each(message []byte, take func(field protowire.Number, value uint64, data []byte) error) error {
	for len(message) > 0 {
		field, kind, n := protowire.ConsumeTag(message)
		if n < 0 {
			return protowire.ParseError(n)
		}
		message = message[n:]
		var value uint64
		var data []byte
		switch kind {
		case protowire.VarintType:
			value, n = protowire.ConsumeVarint(message)
		case protowire.Fixed32Type:
			var v uint32
			v, n = protowire.ConsumeFixed32(message)
			value = uint64(v)
		case protowire.Fixed64Type:
			value, n = protowire.ConsumeFixed64(message)
		case protowire.BytesType:
			data, n = protowire.ConsumeBytes(message)
		default:
			n = protowire.ConsumeFieldValue(field, kind, message)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		if err := take(field, value, data); err != nil {
			return err
		}
		message = message[n:]
	}
	return nil
}

// parseEntry reads a FullEntry.
func parseEntry(message []byte) (*entry, error) {
	e := new(entry)
	err := each(message, func(field protowire.Number, _ uint64, data []byte) error {
		switch field {
		case 1:
			e.dir = string(data)
		case 2:
			return each(data, e.field)
		}
		return nil
	})
	return e, err
}

func (e *entry) field(field protowire.Number, _ uint64, data []byte) error {
	switch field {
	case 1:
		e.name = string(data)
	case 3:
		c, err := parseChunk(data)
		e.chunks = append(e.chunks, c)
		return err
	case 4:
		return each(data, e.attribute)
	case 5:
		var name string
		var value []byte
		err := each(data, func(field protowire.Number, _ uint64, data []byte) error {
			if field == 1 {
				name = string(data)
			} else if field == 2 {
				value = data
			}
			return nil
		})
		if e.tags == nil {
			e.tags = make(map[string][]byte)
		}
		e.tags[name] = value
		return err
	case 7:
		e.hardLink = string(data)
	case 9:
		e.content = data
	case 10:
		e.isRemote = true
	}
	return nil
}

func (e *entry) attribute(field protowire.Number, value uint64, data []byte) error {
	switch field {
	case 1:
		e.size = int64(value)
	case 2:
		e.mtime = time.Unix(int64(value), int64(e.mtime.Nanosecond()))
	case 3:
		e.mode = fs.FileMode(value)
	case 4:
		e.uid = uint32(value)
	case 5:
		e.gid = uint32(value)
	case 6:
		e.crtime = time.Unix(int64(value), 0)
	case 7:
		e.mime = string(data)
	case 10:
		e.ttlSeconds = int64(int32(value))
	case 13:
		e.target = string(data)
	case 14:
		e.md5 = data
	case 19: // of mtime; older releases have none
		if value < 1e9 {
			e.mtime = time.Unix(e.mtime.Unix(), int64(value))
		}
	}
	return nil
}

func parseChunk(message []byte) (c chunk, err error) {
	err = each(message, func(field protowire.Number, value uint64, data []byte) error {
		switch field {
		case 1: // of older releases; the others have field 7 as well
			c.fid = string(data)
		case 2:
			c.offset = int64(value)
		case 3:
			c.size = int64(value)
		case 4:
			c.modified = int64(value)
		case 5:
			c.etag = string(data)
		case 7:
			var volume, cookie uint64
			err := each(data, func(field protowire.Number, value uint64, _ []byte) error {
				switch field {
				case 1:
					volume = value
				case 2:
					c.key = value
				case 3:
					cookie = value
				}
				return nil
			})
			c.fid = fmt.Sprintf("%d,%x%08x", volume, c.key, cookie)
			return err
		case 9:
			c.encrypted = len(data) > 0
		case 11:
			c.isList = value != 0
		}
		return nil
	})
	if err == nil && (c.offset < 0 || c.size < 0 || c.offset+c.size < 0) {
		err = fmt.Errorf("chunk %s has %d bytes at %d", c.fid, c.size, c.offset)
	}
	return c, err
}

// parseList reads the content of a blob that lists chunks.
func parseList(message []byte) (chunks []chunk, err error) {
	err = each(message, func(field protowire.Number, _ uint64, data []byte) error {
		if field != 1 {
			return nil
		}
		c, err := parseChunk(data)
		chunks = append(chunks, c)
		return err
	})
	return chunks, err
}

// md5Of returns the MD5 of the whole content if the entry knows it, else nil. One chunk's ETag is its MD5.
func (e *entry) md5Of(pieces []piece) []byte {
	if len(e.md5) == 16 {
		return e.md5
	}
	if len(pieces) == 1 && pieces[0].blob == 0 {
		if sum, err := base64.StdEncoding.DecodeString(pieces[0].etag); err == nil && len(sum) == 16 {
			return sum
		}
	}
	return nil
}
