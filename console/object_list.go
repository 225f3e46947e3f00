package console

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"

	"weed/internal/ops/gateway"
)

func folderLink(bucket, prefix string) string {
	if prefix == "" {
		return link("objects", "bucket", bucket)
	}
	return link("objects", "bucket", bucket, "prefix", prefix)
}

// folderOf returns the folder that holds an object or a folder: "" or a prefix that ends with a slash.
func folderOf(key string) string {
	return key[:strings.LastIndexByte(strings.TrimSuffix(key, "/"), '/')+1]
}

// nameOf returns the last part of a key, for people.
func nameOf(key string) string {
	return cmp.Or(strings.TrimSuffix(key[len(folderOf(key)):], "/"), "(no name)")
}

// showPath names an object or a folder, with links to the folders above it.
func (p *place) showPath(key string) {
	if key == "" {
		return
	}
	p.Title, p.Path = nameOf(key), append(p.Path, cell{Text: p.bucket, Link: folderLink(p.bucket, "")})
	for i := range len(key) - 1 {
		if key[i] == '/' {
			p.Path = append(p.Path, cell{Text: nameOf(key[:i+1]), Link: folderLink(p.bucket, key[:i+1])})
		}
	}
}

// folder returns the prefix that the request names.
func (p *place) folder() string {
	prefix := p.param("prefix")
	if prefix != "" && !strings.HasSuffix(prefix, "/") {
		prefix += "/"
	}
	return prefix
}

func showObjects(p *place) error {
	prefix := p.folder()
	p.showPath(prefix)
	p.showTabs("Objects")
	list, deleted := p.listFolder, p.param("deleted")
	if deleted != "" {
		list, p.Tools = p.listWithDeleted, []button{{Text: "Hide deleted", Link: folderLink(p.bucket, prefix)}}
		if prefix != "" {
			p.Tools = append(p.Tools, p.restoreButton(prefix))
		}
	} else if state, err := p.s3.Versioning(p.asking, p.bucket); state != "" || gateway.HasStatus(err, http.StatusForbidden) {
		p.Tools = []button{{Text: "Show deleted", Link: link("objects", "bucket", p.bucket, "prefix", prefix, "deleted", "yes")}}
	}
	rows, next, err := list(prefix, "")
	wanted := p.param("q")
	byPrefix := wanted != "" && (next != "" || p.param("after") != "")
	if byPrefix { // a search in the first rows would miss the rest, and S3 can only search for the beginning of a name
		rows, next, err = list(prefix, wanted)
	}
	switch {
	case gateway.HasStatus(err, http.StatusForbidden) && !gateway.IsWrongKey(err):
		// The key may still upload here, or list a folder further down.
		p.Quick = []panel{{Name: "open", Button: "Open folder", Fields: []field{{Name: "name", Label: "Name of a folder", Required: true}}}}
		err = &refusal{http.StatusForbidden, "Your key may not list this folder. If it has rights in a folder below, open that folder by its name."}
	case err != nil:
		return err
	default:
		p.tabulate("item", rows, "Name", "Size", "Modified")
		if p.Table.Empty = "There are no objects here."; byPrefix {
			p.Table.Caption += ". In a large folder, the search finds only names that begin with the text."
		}
		p.Table.Buttons = []button{{Text: "Download", Name: "download"}, {Text: "Delete", Name: "delete", Danger: true}}
		p.Quick = []panel{p.refill(panel{Name: "folder", Button: "Create folder", Fields: []field{{Name: "name", Label: "Name of a new folder", Required: true}}})}
		p.Badge = accessCell(p.asking, p.s3, p.bucket)
	}
	if next != "" {
		p.Links = []cell{{Text: "More objects", Link: link("objects", "bucket", p.bucket, "prefix", prefix, "q", wanted, "deleted", deleted, "after", next)}}
	}
	p.Upload = link("data", "bucket", p.bucket, "key", prefix)
	return err
}

// listFolder returns about maxEntries rows whose names begin with a text, and where the next ones begin.
func (p *place) listFolder(prefix, text string) (rows [][]cell, next string, err error) {
	for next = p.param("after"); len(rows) < maxEntries; {
		page, err := p.s3.List(p.asking, p.bucket, prefix+text, "/", next)
		if err != nil {
			return nil, "", err
		}
		for _, folder := range page.Folders {
			rows = append(rows, folderRow(folder, folderLink(p.bucket, folder)))
		}
		for _, o := range page.Objects {
			if o.Key != prefix || o.Size > 0 { // an empty object with the name of the folder only keeps the folder in existence
				rows = append(rows, []cell{p.objectCell(prefix, o), size(o.Size), moment(o.LastModified)})
			}
		}
		if next = page.Next; next == "" {
			break
		}
	}
	return rows, next, nil
}

func folderRow(folder, to string) []cell {
	return []cell{{Text: nameOf(folder) + "/", Link: to, Icon: "folder", Pick: pick(pickFolder, folder)}, {}, {}}
}

func (p *place) objectCell(prefix string, o gateway.Object) cell {
	c := cell{Text: cmp.Or(strings.TrimPrefix(o.Key, prefix), "(no name)"), Link: link("object", "bucket", p.bucket, "key", o.Key), Icon: "file",
		Pick: pick(pickObject, o.Key), order: 1} // after the folders
	if hasThumbnail(o) {
		c.Thumbnail = link("thumbnail", "bucket", p.bucket, "key", o.Key)
	}
	return c
}

// The value of a checkbox begins with its kind, because an object and a folder can have the same key.
const (
	pickObject = "object:"
	pickFolder = "folder:"
)

// pick escapes the key: a browser would change line ends in the value of a checkbox.
func pick(kind, key string) string { return kind + url.QueryEscape(key) }

func changeObjects(p *place) error {
	switch name := strings.Trim(p.param("name"), " /"); p.param("do") {
	case "open":
		return p.redirect(folderLink(p.bucket, p.folder()+name+"/"))
	case "folder":
		if name == "" || name == "." || name == ".." {
			return badInput("Give the folder a name.")
		}
		key := p.folder() + name + "/"
		r := gateway.Request{Method: http.MethodPut, Bucket: p.bucket, Key: key, Header: http.Header{"If-None-Match": {"*"}}}
		if _, err := p.s3.Do(p.asking, r); gateway.HasStatus(err, http.StatusPreconditionFailed) {
			return &refusal{http.StatusConflict, "This folder exists already."}
		} else if err != nil {
			return err
		}
		return p.done(folderLink(p.bucket, key), notice{Text: "The folder was created."})
	case "restore":
		return restoreFolder(p)
	case "download":
		return downloadSelection(p)
	case "delete":
		return deleteSelection(p)
	}
	return badInput("There is no such action.")
}
