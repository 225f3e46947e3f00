package httpapi

import (
	"fmt"
	"io/fs"
	"net/url"
	"strconv"
	"strings"

	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/http/upload"
)

// request is what a PUT or POST asks for.
type request struct {
	tree.Write
	kept    *tree.Entry // the entry after the write
	written entryWritten
}

// nameIn sets the path for a content that is uploaded into a directory.
func (q *request) nameIn(dir store.Path, c *content) error {
	if c.name == "" {
		return errNoName
	}
	if c.cut {
		return fmt.Errorf("%w: a name is longer than %d bytes", tree.ErrPath, tree.MaxNameBytes)
	}
	path, _, err := tree.ParsePath(string(tree.Join(dir, c.name)))
	if err == nil && tree.IsReserved(path) {
		err = tree.ErrReserved
	}
	q.Path = path
	return err
}

// parse reads the parameters and headers of a write. rules.Book.Place fills in the rest of the placement later.
func (a *Server) parse(q *request, r *call) error {
	q.Condition = conditionOf(r)
	var err error
	if q.Tags, err = keptOf(r); err != nil {
		return err
	}
	return a.parseQuery(q, r.rawQuery)
}

// parseQuery reads only the query parameters.
func (a *Server) parseQuery(q *request, query string) error {
	if q.ChunkBytes, q.Mode = a.cfg.ChunkBytes, tree.DefaultFileMode; query == "" {
		return nil
	}
	v, err := url.ParseQuery(query)
	if err != nil {
		return tree.ErrParameter // route has already refused such a query
	}
	switch op := v.Get("op"); op {
	case "":
	case "append":
		q.Kind = tree.Appends
	default:
		return fmt.Errorf("%w op %.40q: append is the only one", tree.ErrParameter, op)
	}
	if text := v.Get("offset"); v.Has("offset") {
		if q.Kind == tree.Appends {
			return fmt.Errorf("%w offset: an append has none", tree.ErrParameter)
		}
		q.Kind = tree.Overlays
		if q.Offset, err = parseOffset(text); err != nil {
			return err
		}
	}
	if text := v.Get("maxMB"); text != "" {
		most := max(a.cfg.ChunkBytes, a.cfg.BufferBytes/3) >> 20
		n, err := strconv.ParseInt(text, 10, 32)
		if err != nil || n < 1 || n > most {
			return fmt.Errorf("%w maxMB %.40q: give 1 to %d", tree.ErrParameter, text, most)
		}
		q.ChunkBytes = n << 20
	}
	if text := v.Get("mode"); text != "" {
		n, err := strconv.ParseUint(text, 8, 32)
		if err != nil || n > 0o777 {
			return fmt.Errorf("%w mode %.40q: give permissions as octal digits, such as 644", tree.ErrParameter, text)
		}
		q.Mode, q.HasMode = fs.FileMode(n), true
	}
	if text := v.Get("ts"); text != "" {
		if q.Mtime, err = tree.ParseTime(text); err != nil {
			return err
		}
	}
	q.HasTTL = v.Get("ttl") != ""
	if q.TTL, err = blob.ParseTTL(v.Get("ttl")); err != nil {
		return err
	}
	q.Place = chunks.Placement{Collection: v.Get("collection"), Replication: v.Get("replication"), DataCenter: v.Get("dataCenter"), Rack: v.Get("rack"),
		DataNode: v.Get("dataNode")}
	if _, err = blob.ParsePlacement(q.Place.Replication); err != nil {
		return err
	}
	return blob.CheckCollection(q.Place.Collection)
}

// blobMime returns the MIME type for a file's only chunk. With it a volume server can serve the chunk, and decide whether to compress it.
func blobMime(sent string, q *request) string {
	if sent == "" {
		sent = upload.TypeByName(tree.BaseName(q.Path))
	}
	if strings.HasPrefix(strings.ToLower(sent), "multipart/form-data") {
		return ""
	}
	return sent
}

// maxOffset is the largest offset of a write. Numbers up to this value are exact in every JSON parser.
const maxOffset = 1 << 53

func parseOffset(text string) (int64, error) {
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil || n > maxOffset {
		return 0, fmt.Errorf("%w offset %.40q: give a number of bytes from 0 to %d", tree.ErrParameter, text, int64(maxOffset))
	}
	return int64(n), nil
}
