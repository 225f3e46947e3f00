package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"weed/filer/store"
	"weed/internal/bucket/events"
	"weed/internal/bucket/sse"
)

// ErrNotImporting says that an import may not change a bucket: it has not created the bucket, or has finished.
var ErrNotImporting = errors.New("the bucket is not being imported from this source")

// Foreign is a version as another S3 server shows it, with its place among the versions of its key.
type Foreign struct {
	Object
	// Generation orders the versions of a key. It is 0 only for a null version that is older than all others.
	Generation uint64
	// Previous and Born are the times of the version before and of the first version, in Unix nanoseconds; 0 for none.
	Previous, Born int64
	// Layout has the numbers, sizes and checksums of the parts. It is empty for a version that came as a whole, and in listings.
	Layout []Part
}

// ImportOp is what an ImportCall asks for.
type ImportOp string

// The operations, with the fields that they read and set. Each of them may be repeated.
const (
	ImportUnfinished ImportOp = "unfinished" // sets Unfinished, and Finished for the users. It is about no bucket
	ImportFinish     ImportOp = "finish"     // notes that a bucket is left out permanently, or without a bucket that the users no longer follow the source
	ImportDescribe   ImportOp = "describe"   // sets Bucket, Targets and Finished
	ImportConfigure  ImportOp = "configure"  // creates the bucket with Settings, or changes it, and sets DropsSlash. Clients can only read it
	ImportOpen       ImportOp = "open"       // gives the bucket all Settings and Events, and lets clients write it
	ImportList       ImportOp = "list"       // sets Versions and Next: a page from From on, of all keys or of Version.Key
	ImportPut        ImportOp = "put"        // writes Version with its content, and sets Matches
	ImportChange     ImportOp = "change"     // gives a stored version the place, the time, the headers, the metadata, the tags and the lock of Version
	ImportRemove     ImportOp = "remove"     // deletes Version permanently
)

// ImportCall is a step of "weed import". It travels in gob. Only a holder of the cluster's secret may send one, because it sets identities.
type ImportCall struct {
	Op     ImportOp
	Source string // any text that tells the source from others
	Bucket string

	Settings  Bucket
	Events    events.Rules
	From      store.Name
	Version   Foreign
	Abandons  bool // opens a bucket whose import has not finished
	MustMatch bool // refuses a content that does not have the version's ETag
}

// ImportResult is the response to an ImportCall.
type ImportResult struct {
	// Refusal says why this store can't take a version or the settings. Nothing has changed, and other calls may succeed.
	Refusal string

	Unfinished []string // the read-only buckets of the source
	Finished   bool     // an earlier import has finished, also if its bucket was deleted since
	Bucket     *Bucket  // nil if there is none
	Targets    []string // that event rules of the bucket may name
	Versions   []Foreign
	Next       store.Name // zero after the last page
	Matches    bool       // the content has the version's ETag
	DropsSlash bool       // the bucket has got that setting
}

// refusals are the failures that concern only what one call has brought.
var refusals = []error{errWrongContent, errTaken, ErrLocked, ErrNoLocking, ErrNotVersioned, ErrPermanent, ErrInTree, ErrTooLarge, ErrKey, ErrSlash,
	ErrVersionID, ErrNoVersion, ErrPart, sse.ErrName, sse.ErrDeleting}

// whereSlashIsKnown repeats a step without DropsSlash if a server does not know that setting. The import then reports the difference.
func whereSlashIsKnown(want *Bucket, step func() error) error {
	err := step()
	if want.DropsSlash && IsUnknownSetting(err) {
		want.DropsSlash = false
		return step()
	}
	return err
}

// Serve carries the call out. content is that of an ImportPut. Errors: ErrNotImporting, format.ErrOld, and those of Buckets.Put.
func (c *ImportCall) Serve(ctx context.Context, b *Buckets, content io.Reader) (r ImportResult, err error) {
	i := importer{b, c.Source}
	if len(i.endSetting(c.Bucket)) > store.MaxKeyBytes {
		return ImportResult{Refusal: "the address of the source, or the name of the bucket, is too long"}, nil
	}
	switch c.Settings.Name = c.Bucket; c.Op {
	case ImportUnfinished:
		if r.Unfinished, err = i.unfinished(ctx); err == nil {
			r.Finished, err = i.hasFinished(ctx, ofUsers)
		}
	case ImportFinish:
		err = i.noteEnd(ctx, c.Bucket, importFinished)
	case ImportDescribe:
		r, err = i.describe(ctx, c.Bucket)
	case ImportConfigure:
		err = whereSlashIsKnown(&c.Settings, func() error { return i.configure(ctx, &c.Settings) })
		r.DropsSlash = c.Settings.DropsSlash
	case ImportOpen:
		end := importFinished
		if c.Abandons {
			end = importAbandoned
		}
		err = whereSlashIsKnown(&c.Settings, func() error { return i.open(ctx, &c.Settings, c.Events, end) })
	case ImportList:
		r.Versions, r.Next, err = i.list(ctx, c.Bucket, c.Version.Key, c.From)
	case ImportPut:
		r.Matches, err = i.put(ctx, c.Bucket, &c.Version, content, c.MustMatch)
	case ImportChange:
		err = i.change(ctx, c.Bucket, &c.Version)
	case ImportRemove:
		err = i.remove(ctx, c.Bucket, c.Version.Key, c.Version.VersionID)
	default:
		return ImportResult{Refusal: fmt.Sprintf("this server does not know the step %.20q: upgrade it", c.Op)}, nil
	}
	if slices.ContainsFunc(refusals, func(kind error) bool { return errors.Is(err, kind) }) {
		return ImportResult{Refusal: err.Error()}, nil
	}
	return r, err
}
