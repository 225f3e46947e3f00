package tree

import (
	"context"
	"fmt"
	"maps"

	"weed/filer/store"
)

const (
	TagPrefix   = "Seaweed-" // header fields that are kept with a file
	MaxTagBytes = 32 << 10   // of all tags of an entry
)

func IsTag(name string) bool { return len(name) > len(TagPrefix) && name[:len(TagPrefix)] == TagPrefix }

// IsKept reports whether a field of an upload's head is kept with the file and told to its readers, besides tags.
func IsKept(name string) bool {
	switch name {
	case "Cache-Control", "Content-Disposition", "Content-Language", "Expires":
		return true
	}
	return false
}

// CheckTags refuses more than an answer's head can carry.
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

func Merge(tags, more map[string]string) map[string]string {
	if len(more) == 0 {
		return tags
	}
	all := make(map[string]string, len(tags)+len(more))
	maps.Copy(all, tags)
	maps.Copy(all, more)
	return all
}

// ChangeTags changes an entry's tags, whatever else happens to it meanwhile.
func (t *Tree) ChangeTags(ctx context.Context, path store.Path, c Condition, change func(*Entry)) error {
	if path == "/" {
		return ErrRoot
	}
	if IsReserved(path) {
		return ErrReserved
	}
	for tries := 0; ; tries++ {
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
		if !IsConflict(err) || tries == MaxConflicts {
			return err
		}
	}
}
