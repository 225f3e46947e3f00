package xmlbody

import (
	"io"

	"weed/internal/bucket/acl"
	"weed/s3/s3err"
)

// ReadACL reads AccessControlPolicy. owner is "" if the document names none.
func ReadACL(r io.Reader) (owner string, list acl.List, err error) {
	root, err := decode(r, config("AccessControlPolicy"))
	if err != nil {
		return "", nil, err
	}
	var shown string
	readGrant := func(e *element) error {
		var g acl.Grant
		err := e.each(fields{"Permission": text((*string)(&g.Permission)), "Grantee": func(e *element) error {
			return e.each(fields{"ID": text(&g.ID), "URI": text(&g.Group), "DisplayName": text(&shown), "Type": text(&shown),
				"EmailAddress": func(*element) error {
					return s3err.InvalidArgument.Because("This server knows no email addresses: give the name of the user as its ID")
				}})
		}})
		if list = append(list, g); err == nil && (!g.Valid() || len(list) > acl.MaxGrants) {
			err = s3err.MalformedACL.Detail("a list has at most %d grants, each with a Permission, and with an ID or the URI of a group", acl.MaxGrants)
		}
		return err
	}
	err = root.each(fields{
		"Owner":             func(e *element) error { return e.each(fields{"ID": text(&owner), "DisplayName": text(&shown)}) },
		"AccessControlList": func(e *element) error { return e.each(fields{"Grant": readGrant}, "Grant") },
	})
	return owner, list, err
}

// AppendGrants appends AccessControlPolicy.
func AppendGrants(dst []byte, owner Owner, list acl.List) []byte {
	const grantee = `<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type=`
	w := root(dst, "AccessControlPolicy")
	w.owner("Owner", owner)
	w.open("AccessControlList")
	for _, g := range list {
		if w.open("Grant"); g.Group != "" {
			w.text = append(w.text, grantee+`"Group">`...)
			w.str("URI", g.Group)
		} else {
			name := g.ID
			if name == owner.ID {
				name = owner.DisplayName
			}
			w.text = append(w.text, grantee+`"CanonicalUser">`...)
			w.str("ID", g.ID)
			w.optional("DisplayName", name)
		}
		w.close("Grantee")
		w.str("Permission", string(g.Permission))
		w.close("Grant")
	}
	w.close("AccessControlList")
	w.close("AccessControlPolicy")
	return w.text
}

// AppendACL appends the list in which only the owner may do everything.
func AppendACL(dst []byte, owner Owner) []byte {
	return AppendGrants(dst, owner, acl.Private(owner.ID))
}

// IsOwnersACL reports whether a body is the list of AppendACL.
func IsOwnersACL(r io.Reader, owner Owner) bool {
	named, list, err := ReadACL(r)
	return err == nil && (named == "" || named == owner.ID) && list.Encode(owner.ID) == ""
}
