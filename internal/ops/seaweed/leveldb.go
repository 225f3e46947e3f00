package seaweed

import (
	"bufio"
	"bytes"
	"context"
	"crypto/md5" //nolint:gosec // the format has it
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/syndtr/goleveldb/leveldb"
	"github.com/syndtr/goleveldb/leveldb/opt"
	"github.com/syndtr/goleveldb/leveldb/util"
	"google.golang.org/protobuf/encoding/protowire"

	"weed/internal/http/upload"
)

// LevelDBName is that of the directory in which a filer keeps its tree by default. SavedSuffix makes the name of the file that it is
// saved to.
const (
	LevelDBName = "filerldb2"
	SavedSuffix = ".saved"
)

// levelDB is that store: eight databases. The key of an entry is the MD5 of its directory's path and its name, and the last byte of
// the MD5 chooses the database. What hard links share is kept under their id.
type levelDB [8]*leveldb.DB

// IsLevelDB reports whether a directory is such a store.
func IsLevelDB(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "00", "CURRENT"))
	return err == nil
}

// SaveLevelDB writes the entries of such a store as fs.meta.save does. It changes nothing there.
func SaveLevelDB(ctx context.Context, dir string, w io.Writer) (err error) {
	var dbs levelDB
	for i := range dbs {
		part := filepath.Join(dir, fmt.Sprintf("%02d", i))
		if dbs[i], err = leveldb.OpenFile(part, &opt.Options{ReadOnly: true, ErrorIfMissing: true}); err != nil {
			return fmt.Errorf("%s can't be read; is the filer of SeaweedFS stopped? %w", part, err)
		}
		defer func() { _ = dbs[i].Close() }()
	}
	out := bufio.NewWriterSize(w, 256<<10)
	return errors.Join(dbs.save(ctx, "/", out), out.Flush())
}

func (dbs *levelDB) of(key []byte) *leveldb.DB { return dbs[int(key[len(key)-1])%len(dbs)] }

func (dbs *levelDB) save(ctx context.Context, dir string, out io.Writer) error {
	prefix := md5.Sum([]byte(dir)) //nolint:gosec // see the import
	entries := dbs.of(prefix[:]).NewIterator(util.BytesPrefix(prefix[:]), nil)
	defer entries.Release()
	for entries.Next() && ctx.Err() == nil {
		name := string(entries.Key()[len(prefix):])
		message, e, err := fullEntry(dir, name, entries.Value())
		if err == nil && e.hardLink != "" {
			if shared, missing := dbs.of([]byte(e.hardLink)).Get([]byte(e.hardLink), nil); missing == nil {
				message, e, err = fullEntry(dir, name, shared)
			}
		}
		if err != nil {
			return fmt.Errorf("%q in %s: %w", name, dir, err)
		}
		if _, err = out.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(message))), message...)); err == nil && e.mode.IsDir() && name != "" {
			err = dbs.save(ctx, e.path(), out)
		}
		if err != nil {
			return err
		}
	}
	return errors.Join(entries.Error(), ctx.Err())
}

// fullEntry makes a message of a value. Long values are compressed.
func fullEntry(dir, name string, value []byte) (message []byte, e *entry, err error) {
	if bytes.HasPrefix(value, []byte(gzipHead)) {
		if value, err = upload.Gunzip(nil, value, maxEntryBytes); err != nil {
			return nil, nil, err
		}
	}
	field := func(b []byte, number protowire.Number, data []byte) []byte {
		return protowire.AppendBytes(protowire.AppendTag(b, number, protowire.BytesType), data)
	}
	message = field(field(nil, 1, []byte(dir)), 2, field(bytes.Clone(value), 1, []byte(name)))
	e, err = parseEntry(message)
	return message, e, err
}
