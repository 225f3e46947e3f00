package httpapi

import (
	"crypto/md5"
	"fmt"
	"net/http"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
)

// putter stores a content at the path of q, and records the result in q. whole checks the body after it has been read.
type putter func(q *request, c *content, whole func([md5.Size]byte) error) error

// putFile returns the putter of the tree.
func (a writeRoutes) putFile(r *call) putter {
	return func(q *request, c *content, whole func([md5.Size]byte) error) error {
		old, version, err := a.Files.Find(r.ctx, q.Path)
		if err = q.Condition.CheckTarget(old, err); err != nil && !tree.IsNotFound(err) {
			return err
		}
		return a.putContent(r.ctx, q, c, old, version, whole)
	}
}

// putInto stores the files of a form in a directory, one at a time. A raw body counts as one file.
func (a writeRoutes) putInto(r *call, q *request, dir store.Path, c *content, put putter) {
	var done []entryWritten
	for c != nil {
		one := *q
		httpx.Concerns(r.http, c.name)
		other, err := putOneOf(&one, dir, c, done, put)
		if err != nil && len(done) > 0 {
			err = &partlyStored{name: c.name, err: err, done: done}
		}
		if err != nil {
			a.fail(r, err)
			return
		}
		if done = append(done, one.written); other == nil && len(done) == 1 {
			a.answerWritten(r, &one)
			return
		}
		c = other
	}
	answerJSON(r, http.StatusCreated, append(appendFiles([]byte{'{'}, done), '}'))
}

// putOneOf stores one file of a form, and returns the next file.
func putOneOf(q *request, dir store.Path, c *content, done []entryWritten, put putter) (other *content, err error) {
	if err = q.nameIn(dir, c); err != nil {
		return nil, err
	}
	for _, d := range done {
		if d.name == tree.BaseName(q.Path) {
			return nil, fmt.Errorf("%w: two files of the form have this name", tree.ErrBody)
		}
	}
	err = put(q, c, func(sum [md5.Size]byte) (err error) {
		other, err = c.next(sum)
		return err
	})
	return other, err
}

// partlyStored is the error for a file of a form that failed after earlier files were stored.
type partlyStored struct {
	name string
	err  error
	done []entryWritten
}

func (p *partlyStored) Error() string { return p.err.Error() }

func (p *partlyStored) Unwrap() error { return p.err }

// json returns the error response, which lists the stored files.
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
