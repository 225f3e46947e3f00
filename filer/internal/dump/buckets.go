package dump

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/url"

	"weed/filer/internal/buckets"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/meta/format"
)

// bucketLine is the line of a dump for an S3 bucket or for one of its rows. Key and ID may hold any bytes. They are percent-encoded, which keeps them
// readable.
type bucketLine struct {
	Bucket string `json:"S3Bucket"`
	Value  []byte `json:",omitempty"` // the bucket's own record; Set is empty then
	Set    string `json:",omitempty"`
	Key    string `json:",omitempty"`
	ID     string `json:",omitempty"`
	Head   []byte `json:",omitempty"`
	Body   []byte `json:",omitempty"`
	// Format is that of the saved store, beside Value. It is absent for the first format, and older releases ignore it.
	Format format.Number `json:",omitempty"`
	// Keys are the sealed encryption keys of the store. Their line has nothing else, and older releases refuse it.
	Keys json.RawMessage `json:",omitempty"`
}

func isBucketLine(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"S3Bucket":`)) }

// addBucketLine loads an S3 bucket at once, or a row in the background.
func (l *loader) addBucketLine(ctx context.Context, text []byte) {
	if err := l.admin(); err != nil {
		l.end(err)
		return
	}
	var line bucketLine
	err := json.Unmarshal(text, &line)
	buckets, noBuckets := l.dumper.Buckets.Objects()
	if err = errors.Join(err, noBuckets); err != nil {
		l.count(nil, fmt.Errorf("%w: an S3 bucket: %w", tree.ErrBody, err))
		return
	}
	if line.Keys != nil {
		if err := l.dumper.Buckets.Keys.Import(ctx, line.Keys); err != nil {
			l.count(nil, err)
		}
		return
	}
	if line.Set == "" { // the bucket must exist before its rows are loaded
		if err := l.adoptFormat(ctx, line.Format); err != nil {
			l.count(nil, err)
			return
		}
		l.count(&tree.Entry{Mode: fs.ModeDir}, buckets.LoadBucket(ctx, line.Bucket, line.Value))
		return
	}
	l.slots <- struct{}{}
	l.group.Go(func() {
		set, row, err := line.row()
		if err == nil {
			err = l.owners.loadRow(ctx, buckets, line.Bucket, set, row)
		}
		l.count(&tree.Entry{}, err)
		<-l.slots
	})
}

// adoptFormat gives a store that was empty before the load the format of the saved store. So a store that takes the place of a lost store
// gets its format, and all its rows fit. A store with other content keeps its format, and refuses the rows that need a later one.
func (l *loader) adoptFormat(ctx context.Context, saved format.Number) error {
	if l.adopting == nil || saved <= format.First {
		return nil
	}
	err := format.RaiseTo(ctx, l.dumper.Buckets.Store, l.adopting, min(saved, format.Latest))
	if err == nil || errors.Is(err, format.ErrInUse) { // beside an older server, too, only those rows are refused
		l.adopting = nil
		return nil
	}
	return err
}

func (l *bucketLine) row() (set store.Set, row *store.Row, err error) {
	for _, s := range buckets.Sets {
		if s.Name == l.Set {
			set = s.Set
		}
	}
	key, err1 := url.PathUnescape(l.Key)
	id, err2 := url.PathUnescape(l.ID)
	if err = errors.Join(err1, err2); err != nil || set == 0 {
		return 0, nil, fmt.Errorf("%w: S3 bucket %.100q, set %.20q, key %.100q", tree.ErrBody, l.Bucket, l.Set, l.Key)
	}
	return set, &store.Row{Name: store.Name{Key: key, ID: id}, Head: l.Head, Body: l.Body}, nil
}
