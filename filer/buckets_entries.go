package filer

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"

	"weed/filer/objects"
	"weed/filer/store"
)

// bucketLine is an S3 bucket, or a row of one, among the lines of entries. Key and ID are percent-encoded, because they may
// hold any bytes, and readable all the same.
type bucketLine struct {
	Bucket string `json:"S3Bucket"`
	Value  []byte `json:",omitempty"` // of the bucket itself, which has no Set
	Set    string `json:",omitempty"`
	Key    string `json:",omitempty"`
	ID     string `json:",omitempty"`
	Head   []byte `json:",omitempty"`
	Body   []byte `json:",omitempty"`
}

func isBucketLine(line []byte) bool { return bytes.HasPrefix(line, []byte(`{"S3Bucket":`)) }

// noneConverts returns objects.ErrConverting if a directory is becoming a bucket.
func (f *Filer) noneConverts(ctx context.Context) error {
	buckets, err := f.Buckets()
	if errors.Is(err, store.ErrNoBuckets) {
		return nil
	}
	for after := ""; err == nil; {
		var list []objects.Bucket
		list, err = buckets.Buckets(ctx, "", after, maxBatch)
		for i := range list {
			if after = list[i].Name; list[i].IsConverting() {
				return fmt.Errorf("%s: %w", after, objects.ErrConverting)
			}
		}
		if len(list) < maxBatch {
			break
		}
	}
	return err
}

// dumpBuckets writes all S3 buckets, or only one, each before its rows.
func (f *Filer) dumpBuckets(ctx context.Context, only string, out io.Writer) error {
	lines := json.NewEncoder(out)
	lines.SetEscapeHTML(false)
	names := map[store.Set]string{}
	for _, s := range bucketSets {
		names[s.set] = s.name
	}
	return f.visitBuckets(ctx, only, once, func(b *store.Record) error {
		return lines.Encode(&bucketLine{Bucket: b.Name, Value: b.Value})
	}, func(at bucketRow, row *store.Row) error {
		return lines.Encode(&bucketLine{Bucket: at.bucket, Set: names[at.set], Key: url.PathEscape(row.Key), ID: url.PathEscape(row.ID),
			Head: row.Head, Body: row.Body})
	})
}

// addBucketLine takes an S3 bucket in, or in the background a row.
func (l *loader) addBucketLine(ctx context.Context, text []byte) {
	if err := l.admin(); err != nil {
		l.end(err)
		return
	}
	var line bucketLine
	err := json.Unmarshal(text, &line)
	buckets, noBuckets := l.f.Buckets()
	if err = errors.Join(err, noBuckets); err != nil {
		l.count(nil, fmt.Errorf("%w: an S3 bucket: %w", errBody, err))
		return
	}
	if line.Set == "" { // before its rows
		l.count(&Entry{Mode: fs.ModeDir}, buckets.LoadBucket(ctx, line.Bucket, line.Value))
		return
	}
	l.room <- struct{}{}
	l.group.Go(func() {
		set, row, err := line.row()
		if err == nil {
			err = buckets.LoadRow(ctx, line.Bucket, set, row)
		}
		l.count(&Entry{}, err)
		<-l.room
	})
}

func (l *bucketLine) row() (set store.Set, row *store.Row, err error) {
	for _, s := range bucketSets {
		if s.name == l.Set {
			set = s.set
		}
	}
	key, err1 := url.PathUnescape(l.Key)
	id, err2 := url.PathUnescape(l.ID)
	if err = errors.Join(err1, err2); err != nil || set == 0 {
		return 0, nil, fmt.Errorf("%w: S3 bucket %.100q, set %.20q, key %.100q", errBody, l.Bucket, l.Set, l.Key)
	}
	return set, &store.Row{Name: store.Name{Key: key, ID: id}, Head: l.Head, Body: l.Body}, nil
}
