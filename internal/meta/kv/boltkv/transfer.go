package boltkv

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"weed/internal/meta/kv"
)

// A transfer is a series of records that all have the number of the commit at which the transfer began. A record without rows ends it.
//
// Each record is read from its own snapshot. One long snapshot would make the sender's file grow, and stall its updates. So the rows may be newer
// than their number says. That is harmless: commits only set and delete rows, and the receiver applies all commits after that number again. The
// receiver must not be read before it has the commits that the sender had at the end.
const (
	transferBytes    = 512 << 10 // of one record, unless its last row is longer
	maxTransferBytes = 32 << 20
)

var errTransfer = errors.New("a record of the transfer is malformed")

// Send writes all rows. Every row is verified, so damage is not passed on.
func (r Replica) Send(ctx context.Context, w io.Writer) error {
	begin, err := r.view(ctx, func(kv.Reader) error { return nil })
	if err != nil {
		return err
	}
	var record []byte
	var rows []kv.Write
	for t := range kv.Table(kv.Tables) {
		for from := ""; ; from = rows[len(rows)-1].Key + "\x00" {
			err := r.View(ctx, func(snap kv.Reader) error {
				rows = readRows(snap, t, from, rows[:0])
				record = encodeRecord(record, 0, kv.Commit{Point: begin, Writes: rows})
				return r.Damage()
			})
			if err != nil {
				return err
			}
			if len(rows) == 0 {
				break
			}
			if _, err := w.Write(record); err != nil {
				return err
			}
		}
	}
	_, err = w.Write(encodeRecord(record, 0, kv.Commit{Point: begin}))
	return err
}

func readRows(r kv.Reader, t kv.Table, from string, rows []kv.Write) []kv.Write {
	size := 0
	for key, value := range r.Scan(t, from, "") {
		rows = append(rows, kv.Write{Table: t, Key: key, Value: value})
		if size += len(key) + len(value); size >= transferBytes {
			break
		}
	}
	return rows
}

// Received is a complete new file that is not in use yet.
type Received struct {
	Position uint64
	dir      string
	builder  *builder
}

// Receive builds a new file in dir from what Send writes, and reads nothing beyond that. The caller must call Close.
func Receive(dir string, from io.Reader) (_ *Received, err error) {
	part := filepath.Join(dir, FileName+partSuffix)
	if err := os.Remove(part); err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	// The new file has a new salt, so the logs of the old file do not fit it.
	f, err := openFile(part, config{listed: listedPages}, newHeader())
	if err != nil {
		return nil, err
	}
	got := &Received{dir: dir, builder: &builder{file: f}}
	if err := got.fill(from); err != nil {
		return nil, errors.Join(fmt.Errorf("receive %s: %w", part, err), got.Close())
	}
	return got, nil
}

func (r *Received) fill(from io.Reader) error {
	var record []byte
	for {
		var err error
		if record, err = readRecord(from, record); err != nil {
			return err
		}
		number, payload, ok := parseRecord(0, record)
		if !ok {
			return errTransfer
		}
		rows, addErr := 0, error(nil)
		lastID, err := decodePayload(payload, func(w kv.Write) {
			if rows++; addErr == nil {
				addErr = r.builder.add(w)
			}
		})
		if err := errors.Join(err, addErr); err != nil {
			return err
		}
		if rows > 0 {
			continue
		}
		if err := r.builder.write(); err != nil {
			return err
		}
		r.Position = number
		return r.builder.apply(nil, &kv.Point{Position: number, LastID: lastID}, copyFill)
	}
}

// readRecord reads one record into the memory of buf.
func readRecord(from io.Reader, buf []byte) ([]byte, error) {
	var head [headBytes]byte
	if _, err := io.ReadFull(from, head[:]); err != nil {
		return nil, err
	}
	length := int64(binary.BigEndian.Uint32(head[:]))
	if length > maxTransferBytes {
		return nil, errTransfer
	}
	buf = slices.Grow(buf[:0], headBytes+int(length))[:headBytes+length]
	_, err := io.ReadFull(io.MultiReader(bytes.NewReader(head[:]), from), buf)
	return buf, err
}

// Install replaces the store's file, which must be closed.
func (r *Received) Install() error { return r.builder.publish(r.dir, filepath.Join(r.dir, FileName)) }

// Close closes the file, and deletes it unless it was installed.
func (r *Received) Close() error {
	err := r.builder.Close()
	if filepath.Base(r.builder.path) != FileName {
		err = errors.Join(err, os.Remove(r.builder.path))
	}
	return err
}
