package tree

import (
	"context"
	"fmt"
	"maps"

	"weed/filer/store"
	"weed/internal/task/retry"
)

// The prefix and the size limit of tags.
const (
	TagPrefix   = "Seaweed-" // prefix of the headers that are stored with a file as tags
	MaxTagBytes = 32 << 10   // limit for all tags of an entry together
)

// IsTag reports whether a header name is a tag.
func IsTag(name string) bool { return len(name) > len(TagPrefix) && name[:len(TagPrefix)] == TagPrefix }

// IsKept reports whether an upload header that is not a tag is stored with the file and sent to its readers.
func IsKept(name string) bool {
	switch name {
	case "Cache-Control", "Content-Disposition", "Content-Language", "Expires":
		return true
	}
	return false
}

// CheckTags refuses tags that are too large for the headers of a response.
func CheckTags(tags map[string]string) error {
	size := 0
	for k, v := range tags {
		size += len(k) + len(v)
	}
	if size > MaxTagBytes {
		return fmt.Errorf("%w: more than %d bytes of tags", ErrParameter, MaxTagBytes)
	}
	return nil
}

// Merge returns the union of two sets of tags, in which more takes precedence. It changes neither map.
func Merge(tags, more map[string]string) map[string]string {
	if len(more) == 0 {
		return tags
	}
	all := make(map[string]string, len(tags)+len(more))
	maps.Copy(all, tags)
	maps.Copy(all, more)
	return all
}

// ChangeTags changes an entry's tags. It retries if the entry is changed concurrently.
func (t *Tree) ChangeTags(ctx context.Context, path store.Path, c Condition, change func(*Entry)) error {
	if path == "/" {
		return ErrRoot
	}
	if IsReserved(path) {
		return ErrReserved
	}
	return retry.While(IsConflict, func() error {
		e, version, err := t.Find(ctx, path)
		if err != nil {
			return err
		}
		if c.check(e, nil) != nil {
			return ErrPrecondition
		}
		change(e)
		if err := CheckTags(e.Extended); err != nil {
			return err
		}
		_, err = t.store.Put(ctx, path, version, store.Record{Dir: e.IsDir(), Value: e.Encode()}, store.Effects{})
		return err
	})
}
