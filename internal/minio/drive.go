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
	"slices"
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

// Drives has one drive of each erasure set. A key in one set may also hide keys in another set.
type Drives []Drive

// Have reports whether any drive has a key, in whatever format.
func (all Drives) Have(bucket, key string) bool {
	return slices.ContainsFunc(all, func(d Drive) bool {
		_, err := os.Stat(filepath.Join(string(d), bucket, key))
		return err == nil || isFile(d.metaOf(bucket, key))
	})
}

// holderOf returns the index of the first drive with the xl.meta of a key, or -1.
func (all Drives) holderOf(bucket, key string) int {
	return slices.IndexFunc(all, func(d Drive) bool { return isFile(d.metaOf(bucket, key)) })
}

// Hide reports whether EachHidden finds a key.
func (all Drives) Hide(bucket, key string) bool {
	for above := path.Dir(strings.TrimSuffix(key, "/")); above != "." && above != "/"; above = path.Dir(above) {
		if all.holderOf(bucket, above) >= 0 {
			return all.holderOf(bucket, key) >= 0
		}
	}
	return false
}

// EachHidden calls visit once with each key of a bucket that is below another key.
func (all Drives) EachHidden(ctx context.Context, bucket string, visit func(on Drive, key string) error) error {
	var walk func(drive int, name string, isBelowKey bool) error
	walk = func(drive int, name string, isBelowKey bool) error {
		// A file that can't be read may be a key, or hide keys.
		if _, err := os.Stat(all[drive].metaOf(bucket, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("look for keys that MinIO does not list: %w", err)
		}
		holder := all.holderOf(bucket, name)
		if holder == drive && isBelowKey {
			key, hasSlash := strings.CutSuffix(name, slashMark)
			if hasSlash {
				key += "/"
			}
			if err := visit(all[drive], key); err != nil {
				return err
			}
		}
		return eachSubdirectory(ctx, filepath.Join(string(all[drive]), bucket, name), func(next string) error {
			return walk(drive, path.Join(name, next), isBelowKey || holder >= 0)
		})
	}
	for drive := range all {
		if err := walk(drive, "", false); err != nil {
			return err
		}
	}
	return nil
}

// eachSubdirectory reads a directory in pages, because it may have millions of entries.
func eachSubdirectory(ctx context.Context, dir string, visit func(name string) error) error {
	f, err := os.Open(dir)
	if err == nil {
		defer f.Close() //nolint:errcheck // it is only read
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
	defer f.Close() //nolint:errcheck // it is only read
	meta, err := io.ReadAll(io.LimitReader(f, maxMetaBytes))
	if err != nil {
		return nil, err
	}
	return parseMeta(meta)
}
