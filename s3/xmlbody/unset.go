package xmlbody

import (
	"io"
	"strings"
)

// AppendNested appends a document that has nothing but one element inside the other, and text in the last. Without text it is the empty
// document of the first name. That is how most configurations look that nobody has set.
func AppendNested(dst []byte, text string, names ...string) []byte {
	w := root(dst, names[0])
	if text != "" {
		for _, name := range names[1:] {
			w.open(name)
		}
		w.text = appendText(w.text, text)
		for i := len(names) - 1; i > 0; i-- {
			w.close(names[i])
		}
	}
	w.close(names[0])
	return w.text
}

// AppendACL appends the only access control list that there is without lists: the owner may do everything.
func AppendACL(dst []byte, owner Owner) []byte {
	w := root(dst, "AccessControlPolicy")
	w.owner("Owner", owner)
	w.open("AccessControlList")
	w.open("Grant")
	w.text = append(w.text, `<Grantee xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:type="CanonicalUser">`...)
	w.str("ID", owner.ID)
	w.optional("DisplayName", owner.DisplayName)
	w.close("Grantee")
	w.str("Permission", "FULL_CONTROL")
	w.close("Grant")
	w.close("AccessControlList")
	w.close("AccessControlPolicy")
	return w.text
}

// IsOwnersACL reports whether a body is the list of AppendACL.
func IsOwnersACL(r io.Reader, owner Owner) bool {
	root, err := decode(r, config("AccessControlPolicy"))
	if err != nil {
		return false
	}
	grants, fitting := 0, 0
	for open := root.children; len(open) > 0; open = append(open[1:], open[0].children...) {
		switch e, text := &open[0], strings.TrimSpace(open[0].text); {
		case e.name == "Grant":
			grants++
		case e.name == "ID" && text == owner.ID, e.name == "Permission" && text == "FULL_CONTROL":
			fitting++
		case text != "" && e.name != "DisplayName":
			return false
		}
	}
	return grants == 1 && fitting >= 2
}
