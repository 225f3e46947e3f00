package console

import (
	"context"
	"errors"
	"slices"
	"strings"

	"weed/client"
	"weed/client/filer"
)

const bucketsDir = "/buckets/"

// splitKey returns the bucket that a path may be in, and its key there.
func splitKey(at string) (bucket, key string, ok bool) {
	if rest, below := strings.CutPrefix(at, bucketsDir); below {
		return strings.Cut(rest, "/")
	}
	return "", "", false
}

// hasOddKey reports whether a path stands for a key that a filer would refuse as a path, or take for another one.
func hasOddKey(at string) bool {
	const maxNameBytes, maxDepth = 255, 256
	_, key, ok := splitKey(at)
	return ok && (strings.Count(at, "/") > maxDepth || slices.ContainsFunc(strings.Split(key, "/"), func(name string) bool {
		return name == "" || name == "." || name == ".." || len(name) > maxNameBytes || strings.Contains(name, "\x00")
	}))
}

func targetOf(at string) filer.Target {
	if bucket, key, _ := splitKey(at); hasOddKey(at) {
		return filer.Target{Bucket: bucket, Key: key}
	}
	return filer.Target{Path: at}
}

// inBucket reports whether a path is a bucket or is in one. Only the filer knows: /buckets may hold plain directories, too.
func (v *fileVisit) inBucket(at string) bool {
	bucket, key, ok := splitKey(at)
	if !ok {
		return false
	}
	_, err := v.files.Keys(v.asking, bucket, key, "")
	return err == nil
}

// bucketsOf returns the first maxEntries directories where a filer has its buckets.
func bucketsOf(ctx context.Context, f *filer.Client) (all []filer.Entry, err error) {
	for e, err := range f.List(ctx, bucketsDir, filer.ListOptions{}) {
		switch {
		case errors.Is(err, client.ErrNotFound), len(all) == maxEntries:
			return all, nil
		case err != nil:
			return nil, err
		case e.IsDir():
			all = append(all, e)
		}
	}
	return all, nil
}

// listKeys shows a directory of a bucket, as S3 clients see it.
func (v *fileVisit) listKeys(bucket, prefix string) error {
	var rows [][]cell
	top, from := bucketsDir+bucket+"/", v.param("first")
	for more := true; more && len(rows) < maxEntries; more = from != "" {
		page, err := v.files.Keys(v.asking, bucket, prefix, from)
		if err != nil {
			return err
		}
		for _, dir := range page.Prefixes {
			rows = append(rows, entryRow(v.files, top+dir, 0, cell{}))
		}
		for _, o := range page.Objects {
			if o.Key != prefix {
				rows = append(rows, entryRow(v.files, top+o.Key, o.Bytes, moment(o.Modified)))
			} else if o.Bytes > 0 { // an empty one only marks the directory
				name := cell{Text: "(no name)", Link: link("content", "filer", v.files.Address(), "path", top+o.Key), order: 1}
				rows = append(rows, []cell{name, size(uint64(o.Bytes)), moment(o.Modified)})
			}
		}
		from = page.Next
	}
	if from != "" {
		v.Links = []cell{{Text: "More names", Link: link("files", "filer", v.files.Address(), "path", top+prefix, "first", from)}}
	}
	if v.tabulate("item", rows, "Name", "Size", "Modified"); prefix == "" {
		v.drawBucket(v.files.Address(), bucket)
	}
	return nil
}

func (v *fileVisit) drawBucket(address, name string) {
	v.Live = true
	c, ok := v.sizes.of(address, name)
	if !ok {
		return
	}
	all := v.history.until(subject{"bucket", name}, c.sample(v.sizes.last.Load().at))
	v.Charts = []chart{
		draw("Size of current objects", inBytes, all, func(s sample) cell { return c.qualify(size(s.bytes)) }),
		draw("Objects", inNumbers, all, func(s sample) cell { return c.qualify(number(s.blobs)) }),
	}
}
