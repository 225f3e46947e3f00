package console

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"mime"
	"net/http"
	"strings"

	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/ops/gateway"
)

// attach marks the response as a download. An img, audio or video element shows it all the same, and nothing in it can run as a page.
func (v *visit) attach(name, kind string) {
	h := &v.http.Response.Header
	h.SetContentType(kind)
	h.Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": name}))
	h.Set("Content-Security-Policy", "sandbox; default-src 'none'")
	v.answered = true
}

// relay prepares the response with stored content, whose own status and headers are given.
func (v *visit) relay(name string, status int, stored http.Header) {
	v.http.SetStatusCode(status)
	for _, header := range []string{"Accept-Ranges", "Content-Range", "ETag", "Last-Modified"} {
		if value := stored.Get(header); value != "" {
			v.http.Response.Header.Set(header, value)
		}
	}
	v.attach(name, cmp.Or(shownType(name, stored.Get("Content-Type")), "application/octet-stream"))
}

// askedRange returns the Range header. Several ranges are ignored: each part would carry the content's own type.
func (v *visit) askedRange() string {
	if part := string(v.http.Request.Header.Peek("Range")); !strings.Contains(part, ",") {
		return part
	}
	return ""
}

// sendBody passes the request's body to store. The transport may go on reading after a refusal, when the request is no longer ours.
// So it gets a pipe.
func (v *visit) sendBody(store func(content io.Reader) error) (err error) {
	content, w := io.Pipe()
	done := make(chan error, 1)
	go func() { done <- errors.Join(store(content), content.Close()) }()
	if body := httpx.Stream(v.http); body != nil {
		_, err = io.Copy(w, body)
	}
	_ = w.CloseWithError(err) // nil is the end
	v.http.SetStatusCode(http.StatusCreated)
	v.answered = true
	return <-done
}

func downloadObject(p *place) error {
	r := gateway.Request{Method: string(p.http.Method()), Bucket: p.bucket, Key: p.key, Header: http.Header{}}.AtVersion(p.version)
	if part := p.askedRange(); part != "" {
		r.Header.Set("Range", part)
		if version := p.http.Request.Header.Peek("If-Range"); len(version) > 0 {
			r.Header.Set("If-Range", string(version))
		}
	}
	response, err := p.s3.Open(p.ctx, r) // the server closes the stream
	if err != nil {
		return err
	}
	if err := httprange.CheckLength(response.ContentLength); err != nil {
		return errors.Join(err, response.Body.Close())
	}
	p.relay(nameOf(p.key), response.StatusCode, response.Header)
	p.http.SetBodyStream(response.Body, int(response.ContentLength))
	return nil
}

// maxUploadBytes is the limit of one PUT in S3.
const maxUploadBytes = 5 << 30

func uploadObject(p *place) error {
	h := &p.http.Request.Header
	r := gateway.Request{Method: http.MethodPut, Bucket: p.bucket, Key: p.key, Header: http.Header{}, ContentBytes: int64(h.ContentLength())}
	switch {
	case r.ContentBytes == -1:
		return &refusal{http.StatusLengthRequired, "An upload needs a Content-Length."}
	case r.ContentBytes > maxUploadBytes:
		return &refusal{http.StatusRequestEntityTooLarge, "The console uploads up to 5 GiB. Use an S3 client for this file."}
	}
	if kind := h.ContentType(); len(kind) > 0 {
		r.Header.Set("Content-Type", string(kind))
	}
	if p.param("replace") == "" {
		r.Header.Set("If-None-Match", "*")
	}
	return p.sendBody(func(content io.Reader) error {
		r.Content = content
		_, err := p.s3.Do(p.ctx, r)
		return err
	})
}

const (
	thumbnailPixels = 72 // twice what the page shows, for sharp screens
	// maxPictureBytes bounds what is read for one thumbnail.
	maxPictureBytes = 16 << 20
	// maxPictureHeadBytes bounds the header of a picture, which is held in memory.
	maxPictureHeadBytes = 1 << 20
	// thumbnailsAtOnce is low, because the process is a master.
	thumbnailsAtOnce = 2
)

var errNoThumbnail = &refusal{http.StatusUnsupportedMediaType, "This object has no thumbnail."}

func hasThumbnail(o gateway.Object) bool {
	kind := kindOf(o.Key)
	return isPicture(kind) && kind != "image/avif" && o.Size > 0 && o.Size <= maxPictureBytes
}

// showThumbnail keeps no cache of its own. The browser keeps the result and asks again each time, so the gateway judges every view.
func showThumbnail(p *place) error {
	if err := p.thumbnailSlots.Acquire(p.asking, 1); err != nil {
		return imaging.ErrBusy
	}
	defer p.thumbnailSlots.Release(1)
	ctx, cancel := context.WithTimeout(p.ctx, patience)
	defer cancel()
	r := gateway.Request{Method: http.MethodGet, Bucket: p.bucket, Key: p.key}
	if known := p.http.Request.Header.Peek("If-None-Match"); len(known) > 0 {
		r.Header = http.Header{"If-None-Match": {string(known)}}
	}
	response, err := p.s3.Open(ctx, r)
	if gateway.HasStatus(err, http.StatusNotModified) {
		p.http.SetStatusCode(http.StatusNotModified)
		p.http.Response.Header.Set("Cache-Control", "private, no-cache")
		p.answered = true
		return nil
	} else if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.ContentLength > maxPictureBytes {
		return errNoThumbnail
	}
	var head bytes.Buffer
	info, err := imaging.Inspect(io.TeeReader(io.LimitReader(response.Body, maxPictureHeadBytes), &head))
	if err != nil {
		return errNoThumbnail
	}
	plan, shrinks := info.Plan(imaging.Request{Width: thumbnailPixels, Height: thumbnailPixels, Fill: true})
	if !shrinks {
		plan = info.Upright()
	}
	picture, release, err := p.pictures.Make(plan, io.MultiReader(&head, response.Body))
	if err != nil {
		return errNoThumbnail
	}
	defer release()
	p.attach("thumbnail", plan.Format().Mime())
	p.http.Response.Header.Set("Cache-Control", "private, no-cache")
	p.http.Response.Header.Set("ETag", response.Header.Get("ETag"))
	p.http.SetBody(picture)
	return nil
}
