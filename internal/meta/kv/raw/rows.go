package raw

import (
	"cmp"
	"encoding/binary"
	"errors"

	"weed/internal/meta/kv"
)

const deleted = 128

// ErrRows says that encoded rows can't be read.
var ErrRows = errors.New("the rows of metadata are malformed, or of a later release")

// ErrName says that a name is empty, or too long for the key of a row.
var ErrName = errors.New("invalid name")

// AppendRow appends a row: its table plus 128 if it is deleted, its key and, unless it is deleted, its value. Keys and values follow their lengths.
func AppendRow(b []byte, w kv.Write) []byte {
	if w.Value == nil {
		return append(binary.AppendUvarint(append(b, byte(w.Table)+deleted), uint64(len(w.Key))), w.Key...)
	}
	b = append(binary.AppendUvarint(append(b, byte(w.Table)), uint64(len(w.Key))), w.Key...)
	return append(binary.AppendUvarint(b, uint64(len(w.Value))), w.Value...)
}

// CutRow returns the first row of b, whose value shares the memory of b, and the rest.
func CutRow(b []byte) (w kv.Write, rest []byte, err error) {
	if len(b) == 0 || b[0]&^deleted >= kv.Tables {
		return w, nil, ErrRows
	}
	key, rest := cut(b[1:])
	if w = (kv.Write{Table: kv.Table(b[0] &^ deleted), Key: string(key)}); b[0]&deleted == 0 {
		w.Value, rest = cut(rest)
	}
	if len(key) == 0 || rest == nil {
		return kv.Write{}, nil, ErrRows
	}
	return w, rest, nil
}

// cut returns nil twice if b does not begin with a length and so many bytes.
func cut(b []byte) (field, rest []byte) {
	length, n := binary.Uvarint(b)
	if n <= 0 || length > uint64(len(b)-n) {
		return nil, nil
	}
	end := n + int(length)
	return b[n:end:end], b[end:]
}

// EachRow passes the rows of b to visit, until visit fails.
func EachRow(b []byte, visit func(kv.Write) error) error {
	for len(b) > 0 {
		w, rest, err := CutRow(b)
		if err == nil {
			err = visit(w)
		}
		if err != nil {
			return err
		}
		b = rest
	}
	return nil
}

// Compare orders rows by table and key.
func Compare(a, b *kv.Write) int {
	return cmp.Or(cmp.Compare(a.Table, b.Table), cmp.Compare(a.Key, b.Key))
}
