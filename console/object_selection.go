package console

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"weed/internal/ops/gateway"
	"weed/internal/text/amount"
)

const (
	// maxSelected bounds the objects of one download or deletion. Their keys are held in memory.
	maxSelected = 10_000
	// maxSelections bounds the downloads and deletions of all visitors together.
	maxSelections = 16
	// selectionTimeout bounds the requests for all selected objects, but not the transfer of an archive.
	selectionTimeout = 2 * time.Minute
)

// reserveSelection takes one of maxSelections. The caller gives it back with release.
func (c *Console) reserveSelection() (release func(), err error) {
	release = func() { c.selections.Add(-1) }
	if c.selections.Add(1) > maxSelections {
		release()
		return nil, &refusal{http.StatusTooManyRequests, "Too many archives, deletions and restores are in progress. Try again in a moment."}
	}
	return release, nil
}

// selection returns the sorted keys of the selected objects, and of all objects in the selected folders. more says that it stopped at
// maxSelected.
func (p *place) selection(ctx context.Context) (keys []string, more bool, err error) {
	picks := p.params("pick")
	if len(picks) == 0 {
		return nil, false, badInput("Select objects or folders first.")
	}
	for _, value := range picks {
		kind, escaped, _ := strings.Cut(value, ":")
		key, err := url.QueryUnescape(escaped)
		switch kind += ":"; {
		case err != nil || key == "" || kind != pickObject && kind != pickFolder:
			return nil, false, badInput("The selection is malformed. Load the page again.")
		case kind == pickObject:
			keys = append(keys, key)
			continue
		}
		for from := ""; len(keys) <= maxSelected; {
			page, err := p.s3.List(ctx, p.bucket, key, "", from)
			if err != nil {
				return nil, false, err
			}
			for _, o := range page.Objects {
				keys = append(keys, o.Key)
			}
			if from = page.Next; from == "" {
				break
			}
		}
	}
	more = len(keys) > maxSelected
	slices.Sort(keys)
	return slices.Compact(keys[:min(len(keys), maxSelected)]), more, nil
}

// deleteSelection asks first, and deletes when the same form returns with the confirmation.
func deleteSelection(p *place) error {
	release, err := p.reserveSelection()
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithTimeout(p.ctx, selectionTimeout)
	defer cancel()
	keys, more, err := p.selection(ctx)
	if err != nil {
		return err
	}
	if p.param("confirmed") == "" {
		p.askToDelete(keys, more)
		return nil
	}
	var deleted atomic.Uint64
	// One request for each object: the XML of DeleteObjects can't hold every key.
	err = gateway.Each(ctx, keys, func(ctx context.Context, key *string) error {
		err := p.s3.Delete(ctx, gateway.Request{Bucket: p.bucket, Key: *key})
		if err != nil {
			return aboutObject(*key, err)
		}
		deleted.Add(1)
		return nil
	})
	text := "Deleted " + amount.Of(deleted.Load(), "object") + "."
	if err != nil {
		r := refusalOf(err)
		return &refusal{r.status, r.text + " " + text + " The deletion stopped there."}
	}
	if state, _ := p.s3.Versioning(ctx, p.bucket); state != "" { // the deletion has succeeded in any case
		text += " Versions stay in the bucket: see “Show deleted”."
	}
	if more {
		text += " The selection has more objects: delete it again."
	}
	return p.done(folderLink(p.bucket, p.folder()), notice{Text: text})
}

func aboutObject(key string, err error) error {
	r := refusalOf(err)
	return &refusal{r.status, key + ": " + r.text}
}

func (p *place) askToDelete(keys []string, more bool) {
	const shown = 20
	p.Title = "Delete " + amount.Of(len(keys), "object") + " from " + p.bucket + "?"
	if p.Text = strings.Join(keys[:min(len(keys), shown)], "\n"); len(keys) > shown {
		p.Text += fmt.Sprintf("\n… and %s more", number(len(keys)-shown).Text)
	}
	box := panel{Name: "delete", Title: "Confirm the deletion", Button: "Delete", Danger: true, Fields: []field{{Name: "confirmed", Value: "yes"}},
		Help: p.deletionEffect()}
	if more {
		box.Help += " The selection has more objects than one deletion takes. Repeat it for the rest."
	}
	for _, value := range p.params("pick") {
		box.Fields = append(box.Fields, field{Name: "pick", Value: value})
	}
	p.Panels, p.Links = []panel{box}, []cell{{Text: "Cancel", Link: folderLink(p.bucket, p.folder())}}
}

// downloadSelection sends one object as it is, and anything else as a ZIP archive.
func downloadSelection(p *place) error {
	release, err := p.reserveSelection()
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithTimeout(p.ctx, selectionTimeout)
	defer cancel()
	keys, more, err := p.selection(ctx)
	switch {
	case err != nil:
		return err
	case more:
		return badInput("An archive takes up to " + amount.Of(maxSelected, "object") + ". Use an S3 client for more.")
	case len(keys) == 1 && p.param("pick") == pick(pickObject, keys[0]):
		return p.redirect(link("data", "bucket", p.bucket, "key", keys[0]))
	}
	// After the archive has begun, an error can only break the download. So the usual errors are found before.
	err = gateway.Each(ctx, keys, func(ctx context.Context, key *string) error {
		if _, err := p.s3.Head(ctx, p.bucket, *key); err != nil {
			return aboutObject(*key, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	archive, w := io.Pipe()
	life, s3, bucket, folder := p.ctx, p.s3, p.bucket, p.folder()
	p.selections.Add(1) // the archive keeps the keys after this function has returned
	p.work.Go(func() {
		defer release()
		defer context.AfterFunc(life, func() { _ = w.CloseWithError(life.Err()) })()
		_ = w.CloseWithError(writeArchive(life, w, s3, bucket, folder, keys)) // nil is the end
	})
	p.attach(bucket+".zip", "application/zip")
	p.http.SetBodyStream(archive, -1)
	return nil
}

func writeArchive(ctx context.Context, w io.Writer, s3 *gateway.Client, bucket, folder string, keys []string) error {
	archive := zip.NewWriter(w)
	for _, key := range keys {
		object, err := s3.Open(ctx, gateway.Request{Method: http.MethodGet, Bucket: bucket, Key: key})
		if err != nil {
			return err
		}
		// No compression: the master has other work, and most large objects are compressed already.
		entry := &zip.FileHeader{Name: archiveName(strings.TrimPrefix(key, folder), object.ContentLength == 0), Method: zip.Store}
		entry.Modified, _ = http.ParseTime(object.Header.Get("Last-Modified")) // without it the entry has no time
		to, err := archive.CreateHeader(entry)
		if err == nil {
			_, err = io.Copy(to, object.Body)
		}
		if err = errors.Join(err, object.Body.Close()); err != nil {
			return err
		}
	}
	return archive.Close()
}

// archiveName returns a path that stays inside the folder into which the archive is unpacked. A key can be any text. The odd parts are
// escaped and not dropped, so that they do not replace other files.
func archiveName(key string, empty bool) string {
	marker := empty && strings.HasSuffix(key, "/")
	if marker {
		key = key[:len(key)-1]
	}
	names := strings.Split(strings.NewReplacer(`\`, "%5C", "\x00", "%00").Replace(key), "/")
	for i, name := range names {
		switch {
		case name == "":
			names[i] = "%2F"
		case strings.Trim(name, ". ") == "":
			names[i] = strings.NewReplacer(".", "%2E", " ", "%20").Replace(name)
		case i == 0 && len(name) > 1 && name[1] == ':': // a drive of Windows
			names[i] = name[:1] + "%3A" + name[2:]
		}
	}
	if marker {
		names = append(names, "")
	}
	return strings.Join(names, "/")
}
