package console

import (
	"cmp"
	"errors"
	"io"
	"mime"
	"path"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/client/filer"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
)

// maxEntries bounds those of a directory that are sorted at a time.
const maxEntries = 2000

// isPicture reports whether a type may be shown. SVG is none: it can have scripts.
func isPicture(kind string) bool {
	return slices.Contains([]string{"image/png", "image/jpeg", "image/gif", "image/webp", "image/avif"}, kind)
}

func kindOf(name string) string { return mime.TypeByExtension(path.Ext(name)) }

// A fileVisit is a visit to the pages about the files of a filer.
type fileVisit struct {
	*visit
	files *filer.Client // nil until open
}

func inFiles(serve func(*fileVisit) error) func(*visit) error {
	return func(v *visit) error { return serve(&fileVisit{visit: v}) }
}

// open connects to the filer. The page closes the client, or hands it to a download.
func (v *fileVisit) open() (err error) {
	v.files, err = v.openFiler()
	return err
}

func (v *fileVisit) showFiles() error {
	at := "/" + strings.TrimPrefix(v.param("path"), "/")
	v.Title, v.Section = labelOf(at), "Files"
	err := v.open()
	if err != nil {
		return err
	}
	defer func() { _ = v.files.Close() }()
	for i := range len(at) - 1 {
		if at[i] == '/' {
			v.Path = append(v.Path, cell{Text: labelOf(at[:i+1]), Link: link("files", "filer", v.files.Address(), "path", at[:i+1])})
		}
	}
	content := link("content", "filer", v.files.Address(), "path", at)
	isDir := strings.HasSuffix(at, "/") // in a bucket a directory and an object can have the same name
	if isDir {
		err = v.listDir(at)
	} else {
		err = v.describeFile(at, content)
	}
	if err != nil {
		return err
	}
	if hasOddKey(strings.TrimSuffix(at, "/")) { // the filer would clean the path, and change another object
		v.Text = "This key is not a valid path. Change the object under Buckets."
		return nil
	}
	if isDir {
		v.Upload = content
		v.offer("count", "name", at)
	}
	if at == "/" {
		v.offerCopies() // only here: a rule further down would hide the collection and time to live of the rule above it
	} else if path.Clean(at) != "/buckets" {
		if !v.inBucket(at) { // the filer moves nothing there
			v.offer("rename", "name", at)[1].Value = strings.TrimSuffix(at, "/")
		}
		v.offer(map[bool]string{true: "delete", false: "deleteTree"}[v.Upload == ""], "name", at)
		v.Here = v.Path[len(v.Path)-1].Link // which is still there afterwards
	}
	for i := range v.Forms {
		v.Forms[i].Fields = append(v.Forms[i].Fields, field{Name: "filer", Value: v.files.Address()})
	}
	return nil
}

// offerCopies passes the rest of the root's rule along, because fs.configure replaces a rule as a whole.
func (v *fileVisit) offerCopies() {
	all, err := v.files.Rules(v.asking)
	if err != nil { // the listing is still of use
		return
	}
	var root filer.Rule
	if i := slices.IndexFunc(all.Rules, func(r filer.Rule) bool { return r.Prefix == "/" }); i >= 0 {
		root = all.Rules[i]
	}
	v.offer("copies", "-collection", root.Collection, "-ttl", root.TTL, "-replication", root.Replication)
}

func (v *fileVisit) describeFile(at, content string) error {
	e, err := v.files.StatTarget(v.asking, targetOf(at))
	if err != nil {
		return err
	}
	if e.IsDir() {
		return v.redirect(link("files", "filer", v.files.Address(), "path", at+"/"))
	}
	v.Facts = []fact{{"Size", size(uint64(e.FileSize)).Text, ""}, {"Type", cmp.Or(e.Mime, kindOf(at), "unknown"), ""}, {"Modified", moment(e.Mtime).Text, ""}}
	v.Links = []cell{{Text: "Download", Link: content}}
	v.Preview = mediaPreview(at, e.Mime, content)
	return nil
}

// labelOf returns the last name of a path as it is, also where a key has ".." or none there.
func labelOf(at string) string {
	if at == "/" {
		return "Files"
	}
	at = strings.TrimSuffix(at, "/")
	return cmp.Or(at[strings.LastIndexByte(at, '/')+1:], "(no name)")
}

func entryRow(f *filer.Client, at string, bytes int64, changed cell) []cell {
	name := cell{Text: labelOf(at), Link: link("files", "filer", f.Address(), "path", at), Icon: "file"}
	if strings.HasSuffix(at, "/") {
		name.Text, name.Icon = name.Text+"/", "folder"
		return []cell{name, {}, changed}
	}
	name.order = 1 // after the directories
	return []cell{name, size(uint64(bytes)), changed}
}

func (v *fileVisit) listDir(dir string) error {
	if bucket, prefix, ok := splitKey(dir); ok {
		if err := v.listKeys(bucket, prefix); !errors.Is(err, client.ErrNotFound) { // else it may be a plain directory
			return err
		}
	}
	var rows [][]cell
	for e, err := range v.files.List(v.asking, dir, filer.ListOptions{After: v.param("after")}) {
		if err != nil {
			return err
		}
		at := e.FullPath
		if e.IsDir() {
			at += "/"
		}
		if rows = append(rows, entryRow(v.files, at, e.FileSize, moment(e.Mtime))); len(rows) == maxEntries {
			v.Links = []cell{{Text: "Names after " + e.Name(), Link: link("files", "filer", v.files.Address(), "path", dir, "after", e.Name())}}
			break
		}
	}
	v.tabulate("item", rows, "Name", "Size", "Modified")
	return nil
}

// checkFree refuses a move that would replace a file. to is "" for other actions.
func (v *visit) checkFree(f *filer.Client, from, to string) error {
	if to == "" {
		return nil
	}
	for _, at := range []string{to, path.Join(to, path.Base(from))} {
		if e, err := f.Stat(v.asking, at); err == nil && !e.IsDir() {
			return &refusal{fasthttp.StatusConflict, at + " exists already. Delete it first, or choose another name."}
		}
	}
	return nil
}

// download sends a file, or a range of it, as an attachment, which an img element shows all the same.
func (v *fileVisit) download() error {
	if err := v.open(); err != nil {
		return err
	}
	at := v.param("path")
	file, err := v.files.Open(v.ctx, targetOf(at), v.askedRange(), string(v.http.Request.Header.Peek("If-Range")))
	if err != nil {
		return errors.Join(err, v.files.Close())
	}
	if err := httprange.CheckLength(file.Size); err != nil {
		return errors.Join(err, lastDownload{file, v.files}.Close())
	}
	v.relay(path.Base(at), file.Status, file.Header)
	v.http.SetBodyStream(lastDownload{file, v.files}, int(file.Size))
	return nil
}

// lastDownload closes its client with itself.
type lastDownload struct {
	io.ReadCloser
	from *filer.Client
}

func (d lastDownload) Close() error { return errors.Join(d.ReadCloser.Close(), d.from.Close()) }

func (v *fileVisit) upload() error {
	if err := v.open(); err != nil {
		return err
	}
	defer func() { _ = v.files.Close() }()
	at, h := v.param("path"), &v.http.Request.Header
	httpx.Concerns(v.http, at)
	if v.key.Load() != nil {
		v.inBucket(at) // makes the filer ask for the key now: the body can't be sent twice
	}
	options := filer.PutOptions{Mime: string(h.ContentType()), Size: int64(max(h.ContentLength(), 0)), CreateOnly: v.param("replace") == ""}
	return v.sendBody(func(content io.Reader) error {
		_, err := v.files.Put(v.ctx, at, content, options)
		return err
	})
}
