package target

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"net/http"
	"regexp"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

// A file is written once, so in a bucket with versions its oldest version counts. Object lock protects that version, but not against a
// delete marker or a newer version on top of it.

// history is what counts of the versions of one file.
type history struct {
	oldest minio.ObjectInfo
	hidden bool   // a delete marker is on top
	other  string // the id of a newer version with another ETag
}

// entries lists the versions and markers of the keys with a prefix, the newest of each key first. It lists nothing if versions can't be listed.
func (b *Bucket) entries(ctx context.Context, prefix string) iter.Seq2[minio.ObjectInfo, error] {
	return func(yield func(minio.ObjectInfo, error) bool) {
		if until := b.noVersionsUntil.Load(); until != nil && time.Now().Before(*until) {
			return
		}
		first := true
		for o := range b.client.ListObjectsIter(ctx, b.Name, minio.ListObjectsOptions{Prefix: b.Prefix + prefix, Recursive: true, WithVersions: true}) {
			switch refusal := minio.ToErrorResponse(o.Err); {
			case first && refusal.Code == minio.AccessDenied:
				b.lackVersions("the key may not list versions (s3:ListBucketVersions)")
				return
			case first && (refusal.StatusCode == http.StatusNotImplemented || refusal.StatusCode == http.StatusMethodNotAllowed || refusal.Code == minio.NotImplemented):
				b.lackVersions("its server has no versions")
				return
			case !yield(o, b.explain(o.Err)) || o.Err != nil:
				return
			}
			first = false
		}
		if err := ctx.Err(); err != nil { // the library ends the list without an error
			yield(minio.ObjectInfo{}, err)
		}
	}
}

// lackVersions saves the request for a while. A schedule runs for months, and the key may get the right meanwhile.
func (b *Bucket) lackVersions(why string) {
	b.noVersionsUntil.Store(new(time.Now().Add(10 * time.Minute)))
	b.warnUnprotected(why)
}

func (b *Bucket) warnUnprotected(why string) {
	b.warnings.note(func(w *Warnings) {
		w.Unprotected = fmt.Sprintf("weed can't see through a deletion or an overwrite in %s, because %s. A bucket with object lock protects the backup", b, why)
	})
}

func isID(version string) bool { return version != "" && version != "null" }

// histories yields the files with a prefix, also those that a marker hides.
func (b *Bucket) histories(ctx context.Context, prefix string) iter.Seq2[history, error] {
	return func(yield func(history, error) bool) {
		var h history
		emit := func() bool {
			if h.oldest.Key == "" {
				return true
			}
			err := b.judge(ctx, &h)
			return yield(h, err) && err == nil
		}
		for o, err := range b.entries(ctx, prefix) {
			switch {
			case err != nil:
				yield(history{}, err)
				return
			case o.IsDeleteMarker: // some servers list markers apart from versions, so IsLatest has to reveal them
			case o.Key != h.oldest.Key:
				if !emit() {
					return
				}
				h = history{oldest: o, hidden: !o.IsLatest}
			default:
				if o.ETag != h.oldest.ETag {
					h.other = h.oldest.VersionID
				}
				h.oldest = o
			}
		}
		emit()
	}
}

// judge notes a warning if somebody has deleted or overwritten a file.
func (b *Bucket) judge(ctx context.Context, h *history) error {
	name, tampered := strings.TrimPrefix(h.oldest.Key, b.Prefix), h.hidden
	if !isID(h.oldest.VersionID) && h.oldest.IsLatest {
		b.warnUnprotected("the bucket keeps no versions")
	}
	// A retried PUT leaves two equal versions. Their ETags differ if the server encrypts with a KMS.
	if h.other != "" && !tampered && b.warnings.get().Tampered == "" {
		first, err1 := b.read(ctx, name, h.oldest.VersionID)
		second, err2 := b.read(ctx, name, h.other)
		switch err := errors.Join(err1, err2); {
		case errors.Is(err, fs.ErrNotExist): // another run is removing the file
		case err != nil && !errors.Is(err, ErrTooLarge):
			return err
		default:
			tampered = err != nil || !bytes.Equal(first, second)
		}
	}
	if tampered {
		b.warnings.note(func(w *Warnings) {
			w.Tampered = fmt.Sprintf("somebody has tampered with %s: files such as %.100q were deleted or overwritten. weed uses their first versions. "+
				"Replace the key for that bucket, and then delete the markers and the newer versions", b, name)
		})
	}
	return nil
}

// versionOf returns the id of the version of a file that counts, or "" for the current one.
func (b *Bucket) versionOf(ctx context.Context, name string) (string, error) {
	for h, err := range b.histories(ctx, name) {
		if err == nil && h.oldest.Key == b.Prefix+name && !h.oldest.IsLatest {
			return h.oldest.VersionID, nil
		}
		return "", err // the file itself comes first
	}
	return "", nil
}

// maxVersions bounds the memory of one removal.
const maxVersions = 10_000

// Remove implements Target. It removes the file's versions, because a delete marker would free nothing. The oldest version goes last,
// so that no other version ever counts.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	var versions []string
	for o, err := range b.entries(ctx, name) {
		if err != nil {
			return err
		}
		if o.Key != b.Prefix+name {
			continue
		}
		if versions = append(versions, o.VersionID); len(versions) == maxVersions {
			break // the next run goes on
		}
	}
	if len(versions) > 1 || len(versions) == 1 && isID(versions[0]) {
		for _, version := range versions {
			if err := b.removeVersion(ctx, name, version); err != nil {
				return err
			}
		}
		return nil
	}
	// Without versions, a key needs no right to delete versions.
	info, err := b.client.StatObject(ctx, b.Name, b.Prefix+name, minio.StatObjectOptions{})
	if err != nil {
		return unlessMissing(b.explain(err))
	}
	return b.removeVersion(ctx, name, info.VersionID)
}

// lockedWords are how AWS, MinIO, Ceph and R2 refuse a locked version. Each has a blank, which the name of a bucket can't have.
var lockedWords = regexp.MustCompile(`(?i)object lock|worm protected|legal hold|is locked`)

func (b *Bucket) removeVersion(ctx context.Context, name, version string) error {
	err := b.client.RemoveObject(ctx, b.Name, b.Prefix+name, minio.RemoveObjectOptions{VersionID: version})
	refusal := minio.ToErrorResponse(err)
	switch refusal.StatusCode {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusConflict:
		if strings.HasPrefix(refusal.Code, "ObjectLocked") || lockedWords.MatchString(refusal.Message) || b.showsLock(ctx, name, version) {
			return fmt.Errorf("%w: %w", ErrLocked, err)
		}
		return fmt.Errorf("%w: %w. The key needs s3:DeleteObject and s3:DeleteObjectVersion", ErrRefused, b.explain(err))
	}
	return unlessMissing(b.explain(err))
}

// showsLock is for servers that give no reason for a refusal. They show a lock only to a key that may read it.
func (b *Bucket) showsLock(ctx context.Context, name, version string) bool {
	info, err := b.client.StatObject(ctx, b.Name, b.Prefix+name, minio.StatObjectOptions{VersionID: version})
	until, _ := time.Parse(time.RFC3339, info.Metadata.Get("X-Amz-Object-Lock-Retain-Until-Date")) // zero without a retention
	return err == nil && (until.After(time.Now()) || info.Metadata.Get("X-Amz-Object-Lock-Legal-Hold") == "ON")
}
