package object

import (
	"errors"

	"weed/filer/objects"
	"weed/s3/internal/call"
	"weed/s3/request"
)

func (h *Handlers) getACL(c *call.Request) error {
	o, err := h.head(c)
	if err != nil {
		return err
	}
	c.ShowVersion(o)
	return h.ACLs.Show(c, c.In.OwnerOf(o), o.ACL)
}

func (h *Handlers) putObjectACL(c *call.Request) error {
	err := h.changeVersionIf(c, objects.Overrides{}, func(o *objects.Object) error {
		list, err := h.ACLs.FromRequest(c, c.In.OwnerOf(o))
		if err == nil {
			o.ACL, err = h.ACLs.Stored(c, list, c.In.OwnerOf(o), request.GetObject)
		}
		if err != nil {
			return err
		}
		return c.Rights.PermitACL(c.In.Shared(o))
	})
	if errors.Is(err, objects.ErrNoKey) {
		return h.hide(c, nil, err)
	}
	return err
}
