package filer

import (
	"crypto/md5" //nolint:gosec // an ETag, not a signature
	"fmt"
	"net/http"

	"weed/filer/store"
	"weed/internal/httpx"
)

// putter stores a content at the path of q, and notes there what it has written. whole checks the body when it has been read.
type putter func(q *request, c *content, whole func([md5.Size]byte) error) error

// putFile returns the putter of the tree.
func (f *Filer) putFile(r *call) putter {
	return func(q *request, c *content, whole func([md5.Size]byte) error) error {
		old, version, err := f.find(r.ctx, q.path)
		if err = f.checkTarget(q, r.method, old, err); err != nil && !isNotFound(err) {
			return err
		}
		return f.putContent(r.ctx, q, r.method, c, old, version, whole)
	}
}

// putInto stores the files of a form in a directory, one after the other, or the one file that a body is.
func (f *Filer) putInto(r *call, q *request, dir store.Path, c *content, put putter) {
	var done []entryWritten
	for c != nil {
		one := *q
		httpx.Concerns(r.http, c.name)
		other, err := putOneOf(&one, dir, c, done, put)
		if err != nil && len(done) > 0 {
			err = &partlyStored{name: c.name, err: err, done: done}
		}
		if err != nil {
			f.fail(r, err)
			return
		}
		if done = append(done, one.written); other == nil && len(done) == 1 {
			f.answerWritten(r, &one)
			return
		}
		c = other
	}
	answerJSON(r, http.StatusCreated, append(appendFiles([]byte{'{'}, done), '}'))
}

// putOneOf stores a file of a form, and returns the next one.
func putOneOf(q *request, dir store.Path, c *content, done []entryWritten, put putter) (other *content, err error) {
	if err = q.nameIn(dir, c); err != nil {
		return nil, err
	}
	for _, d := range done {
		if d.name == baseName(q.path) {
			return nil, fmt.Errorf("%w: two files of the form have this name", errBody)
		}
	}
	err = put(q, c, func(sum [md5.Size]byte) (err error) {
		other, err = c.next(sum)
		return err
	})
	return other, err
}

// partlyStored is the failure of a form's file after others were stored.
type partlyStored struct {
	name string
	err  error
	done []entryWritten
}

func (p *partlyStored) Error() string { return p.err.Error() }

func (p *partlyStored) Unwrap() error { return p.err }

// json tells which files are there.
func (p *partlyStored) json(text string) []byte {
	b := httpx.AppendString([]byte(`{"error":`), fmt.Sprintf("%s was not stored: %s", p.name, text))
	return append(appendFiles(append(b, ','), p.done), '}')
}

func appendFiles(b []byte, files []entryWritten) []byte {
	b = append(b, `"files":[`...)
	for i, e := range files {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, e.json()...)
	}
	return append(b, ']')
}
