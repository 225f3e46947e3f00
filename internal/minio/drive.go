package minio

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
)

// A Drive is a directory of a MinIO. It has a directory for each key, with the file xl.meta. MinIO's listings end at that file, so they
// miss the keys further down. This package only reads a drive.
type Drive string

const (
	metaName = "xl.meta"
	// slashMark ends the directory of a key that ends with a slash.
	slashMark = "__XLDIR__"
)

// CheckBucket returns an error unless the drive is MinIO's, and has a bucket.
func (d Drive) CheckBucket(bucket string) error {
	for _, name := range []string{".minio.sys", bucket} {
		if _, err := os.Stat(filepath.Join(string(d), name)); err != nil {
			return err
		}
	}
	return nil
}

func (d Drive) metaOf(bucket, key string) string {
	if name, ok := strings.CutSuffix(key, "/"); ok {
		key = name + slashMark
	}
	return filepath.Join(string(d), bucket, key, metaName)
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

// Hides reports whether EachHidden finds a key.
func (d Drive) Hides(bucket, key string) bool {
	for above := path.Dir(strings.TrimSuffix(key, "/")); above != "." && above != "/"; above = path.Dir(above) {
		if isFile(d.metaOf(bucket, above)) {
			return isFile(d.metaOf(bucket, key))
		}
	}
	return false
}

// EachHidden calls visit with each key of a bucket that is below another key.
func (d Drive) EachHidden(ctx context.Context, bucket string, visit func(key string) error) error {
	var walk func(name string, isBelowKey bool) error
	walk = func(name string, isBelowKey bool) error {
		isKey := name != "" && isFile(d.metaOf(bucket, name))
		if isKey && isBelowKey {
			key, hasSlash := strings.CutSuffix(name, slashMark)
			if hasSlash {
				key += "/"
			}
			if err := visit(key); err != nil {
				return err
			}
		}
		return eachSubdirectory(ctx, filepath.Join(string(d), bucket, name), func(next string) error {
			return walk(path.Join(name, next), isBelowKey || isKey)
		})
	}
	return walk("", false)
}

// eachSubdirectory reads a directory in pages, because it may have millions of entries.
func eachSubdirectory(ctx context.Context, dir string, visit func(name string) error) error {
	f, err := os.Open(dir)
	if err == nil {
		defer f.Close()
	}
	for err == nil {
		var page []fs.DirEntry
		page, err = f.ReadDir(1000)
		for _, entry := range page {
			if !entry.IsDir() {
				continue
			}
			if err := visit(entry.Name()); err != nil {
				return err
			}
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
	}
	if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) { // MinIO goes on deleting
		return nil
	}
	return fmt.Errorf("look for keys that MinIO does not list: %w", err)
}

// maxMetaBytes has the descriptions of 50,000 versions. The contents of small versions follow those.
const maxMetaBytes = 64 << 20

// Versions returns the versions and delete markers of a key, from new to old. Errors: ErrMetaFormat, and the file system's.
func (d Drive) Versions(bucket, key string) ([]Version, error) {
	f, err := os.Open(d.metaOf(bucket, key))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	meta, err := io.ReadAll(io.LimitReader(f, maxMetaBytes))
	if err != nil {
		return nil, err
	}
	return parseMeta(meta)
}
