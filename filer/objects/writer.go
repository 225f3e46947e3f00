package objects

import (
	"context"
	"errors"
	"fmt"

	"weed/filer/store"
)

// ErrReadOnly says that a bucket takes no changes from clients. Nothing has changed.
var ErrReadOnly = errors.New("the bucket is read-only")

// A writer is who makes a change. Each change of a bucket's rows or settings names one, and is conditional on the record that has admitted it.
type writer interface {
	// mayWrite returns why the bucket refuses this writer, or nil.
	mayWrite(in *Bucket) error
}

// asClient is a request of a client, and all that acts in its place: lifecycle rules, rewinds, and restores of what was set aside.
type asClient struct{}

func (asClient) mayWrite(in *Bucket) error {
	if err := in.refusesAsLinked(); err != nil || !in.Importing {
		return err
	}
	return fmt.Errorf("%w: %s is being imported from another server. Write to that server until weed import -finish has opened the bucket", ErrReadOnly, in.Name)
}

// asRestore is the restore of a backup, or a load. It may also write a bucket that is being imported.
type asRestore struct{}

func (asRestore) mayWrite(in *Bucket) error {
	if in.Site.Life == loadedLife { // the link rests until the sites are compared
		return nil
	}
	return in.refusesAsLinked()
}

// asImport is an import. It writes only the buckets that it has created, and has not opened yet.
type asImport struct{ importer importer }

func (w asImport) mayWrite(in *Bucket) error {
	if err := w.importer.owns(in); err != nil {
		return err
	}
	return asRestore{}.mayWrite(in)
}

// asLink is the protocol between two sites, which keeps its state in the bucket. It writes no version.
type asLink struct{ term string }

func (w asLink) mayWrite(in *Bucket) error {
	if w.term != in.Site.Term {
		return ErrStale
	}
	return nil
}

// asMirror is one message of a home. Its changes are also conditional on the note that has admitted the message.
type asMirror struct {
	term string
	note Note
}

func (w asMirror) mayWrite(in *Bucket) error {
	if w.term != in.Site.Term || in.Site.Role != Mirror {
		return ErrStale
	}
	return nil
}

func (w asMirror) fence() store.Edit {
	return store.Edit{Set: store.Notes, Name: store.Name{Key: w.note.Name}, Was: w.note.Version, Do: store.Check}
}

// holds tells after a conflict whether the fence was the cause. Errors: ErrStale.
func (w asMirror) holds(ctx context.Context, rows store.Buckets, bucket string) error {
	row, err := rows.Row(ctx, bucket, store.Notes, store.Name{Key: w.note.Name})
	if isMissing(err) || err == nil && row.Version != w.note.Version {
		return ErrStale
	}
	return err
}

// refusesAsLinked returns ErrReadOnly if another site is the home of the bucket, or is about to be.
func (b *Bucket) refusesAsLinked() error {
	switch b.Site.Role {
	case Mirror:
		return fmt.Errorf("%w: %s is a mirror. Write to its home, the site %s", ErrReadOnly, b.Name, b.Site.Peer)
	case Leaving:
		return fmt.Errorf("%w: the home of %s is moving to the site %s. Write to that site", ErrReadOnly, b.Name, b.Site.Peer)
	default:
		return nil
	}
}

// ConfirmHomes has confirm called before each change that a client makes at a home. Its error refuses the change. Call it before b is used.
func (b *Buckets) ConfirmHomes(confirm func(context.Context, *Bucket) error) {
	b.catalog.confirmHome = confirm
}

// admit is mayWrite, and lets a home find out that it has been deposed before it serves a client.
func (c *catalog) admit(ctx context.Context, w writer, in *Bucket) error {
	_, isClient := w.(asClient)
	if err := w.mayWrite(in); err != nil || !isClient || in.Site.Role != Home || c.confirmHome == nil {
		return err
	}
	return c.confirmHome(ctx, in)
}
