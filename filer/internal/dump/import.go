package dump

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/internal/http/field"
	"weed/internal/wire"
)

func isImportLine(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"S3Import":`)) }

// addImportLine imports a SeaweedFS bucket at once, or an object in the background. See wire.Imported.
func (l *loader) addImportLine(ctx context.Context, text []byte) {
	var line struct{ S3Import wire.Imported }
	path, e, err := parseEntry(text)
	err = errors.Join(err, json.Unmarshal(text, &line))
	in := &line.S3Import
	if err == nil {
		err = buckets.CheckName(in.Bucket)
	}
	if err == nil {
		err = checkImported(in)
	}
	s3, noBuckets := l.dumper.Buckets.Objects()
	switch {
	case noBuckets != nil && strings.HasSuffix(in.Key, "/"): // the directory is created with its files
	case err != nil || noBuckets != nil: // in a store without buckets, a bucket stays a directory
		l.add(ctx, path, e, err)
	case l.admin() != nil:
		l.end(l.admin())
	case in.Key == "":
		l.count(e, s3.ImportBucket(ctx, &objects.Bucket{Name: in.Bucket, Created: e.Crtime,
			Owner: cmp.Or(in.Owner, buckets.DefaultOwner), Settings: in.Settings}))
	default:
		o := objects.Object{Key: in.Key, ETag: cmp.Or(in.ETag, strings.Trim(e.ETag(), `"`)), Modified: e.Mtime, Owner: cmp.Or(in.Owner, buckets.DefaultOwner),
			Size: e.Size(), Headers: in.Headers, Metadata: in.Metadata, Tags: in.Tags}
		l.slots <- struct{}{}
		l.group.Go(func() {
			l.count(e, l.owners.importObject(ctx, s3, in.Bucket, o, e.Chunks))
			<-l.slots
		})
	}
}

// checkImported refuses an object with something that can't be a header of a response.
func checkImported(in *wire.Imported) error {
	for _, fields := range []map[string]string{in.Headers, in.Metadata, {"ETag": in.ETag}} {
		for name, value := range fields {
			if !field.Valid(name, value) {
				return fmt.Errorf("%w: %.100q can't be a header: %s", tree.ErrParameter, name, field.Rule)
			}
		}
	}
	return nil
}
