package object

import (
	"errors"

	"weed/filer/objects"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/s3err"
)

// head returns the object or the version that the request names. With ErrDeleteMarker it returns the marker.
func (h *Handlers) head(c *call.Request) (*objects.Object, error) {
	return c.Rights.ConfirmRead(h.Buckets.Versions().Head(c.Ctx, c.Bucket, c.Key, arg.VersionID(c.Params)))
}

// hide returns the error of a failed read. A client that may not list a key gets AccessDenied if the key is missing, because it could
// otherwise probe for names. found is what the read has returned with its error.
func (h *Handlers) hide(c *call.Request, found *objects.Object, err error) error {
	switch {
	case errors.Is(err, objects.ErrDeleteMarker):
		c.Reply.Marker = found
	case !errors.Is(err, objects.ErrNoKey) && !errors.Is(err, objects.ErrNoVersion):
	case !c.Rights.MayList(c.Key):
		return s3err.AccessDenied
	case errors.Is(err, objects.ErrNoVersion):
		return s3err.NoSuchVersion.With("Key", c.Key).With("VersionId", arg.VersionID(c.Params))
	default:
		if c.In.Versioning != objects.Unversioned {
			if latest, _ := h.Buckets.Versions().Latest(c.Ctx, c.Bucket, c.Key); latest != nil && latest.DeleteMarker { // the 404 holds without it
				c.Reply.Marker = latest
			}
		}
		return s3err.NoSuchKey.With("Key", c.Key)
	}
	return err
}

// changeVersion changes the object or the version that the request names.
func (h *Handlers) changeVersion(c *call.Request, may objects.Overrides, change func(*objects.Object)) error {
	return h.changeVersionIf(c, may, func(o *objects.Object) error {
		change(o)
		return nil
	})
}

// changeVersionIf is changeVersion with a change that may refuse.
func (h *Handlers) changeVersionIf(c *call.Request, may objects.Overrides, change func(*objects.Object) error) error {
	o, err := h.Buckets.Versions().Change(c.Ctx, c.Bucket, c.Key, arg.VersionID(c.Params), objects.ChangeOptions{Overrides: may}, func(o *objects.Object) error {
		before := *o
		if err := c.Rights.Confirm(&before); err != nil {
			return err
		}
		return change(o)
	})
	if err != nil {
		_, err = c.Rights.ConfirmRead(nil, err)
		return err
	}
	c.ShowVersion(o)
	return nil
}
