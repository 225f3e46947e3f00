package httpapi

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
)

// sendResized serves a GET that asks for a smaller picture, as volume servers do. It returns false if the request has no resize parameters, the file
// is not a picture, or the picture is small enough.
func (a readRoutes) sendResized(r *call, path store.Path, e *tree.Entry) (bool, error) {
	query := r.query
	if !query.Has("width") && !query.Has("height") && !query.Has("mode") || e.Size() > imaging.MaxFileBytes {
		return false, nil
	}
	defer a.Chunks.Hold(e.Chunks).Release()
	info, err := a.inspect(r.ctx, e)
	if err != nil {
		return false, nil //nolint:nilerr // not a picture, or a read error that sending the whole file will report
	}
	request, err := imaging.ParseRequest(query.Get("width"), query.Get("height"), query.Get("mode"))
	if err != nil {
		return false, err
	}
	plan, ok := info.Plan(request)
	if !ok {
		return false, nil
	}
	s := a.show(path, e)
	s.etag, s.mime = strings.TrimSuffix(s.etag, `"`)+plan.Variant(request)+`"`, plan.Format().Mime()
	ranged, done, err := r.evaluate(s)
	if done || err != nil {
		return done, err
	}
	source, err := a.Chunks.OpenReader(r.ctx, e.Chunks, 0, e.Size())
	if err != nil {
		return false, err
	}
	data, release, err := a.Images.Make(plan, source)
	source.Close()
	if errors.Is(err, imaging.ErrNotPicture) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	a.Chunks.CountRead(len(data))
	release = a.Images.Watch(httpx.CutIfSlow(r.http), release)
	s.size, s.release = int64(len(data)), release
	s.open = func(start, length int64) (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(data[start : start+length])), nil
	}
	ranges, err := r.ranges(ranged, s.size)
	if err != nil {
		release()
		return false, err
	}
	httpx.Hurry(r.http)
	return true, a.send(r, s, ranges)
}

// inspect reads the start of a file as an image header.
func (a readRoutes) inspect(ctx context.Context, e *tree.Entry) (imaging.Info, error) {
	source, err := a.Chunks.OpenReader(ctx, e.Chunks, 0, e.Size())
	if err != nil {
		return imaging.Info{}, err
	}
	defer source.Close()
	return imaging.Inspect(source)
}
