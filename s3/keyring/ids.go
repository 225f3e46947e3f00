package keyring

import (
	"fmt"
	"strings"

	"weed/s3/access"
)

// deletedSuffix stands in an ACL for the first holder of a name, once that holder is deleted. The holder's id is the plain name, and a
// client that writes the ACL back would grant to the name's next holder. No other suffix has this length.
const deletedSuffix = access.SuffixMark + "deleted"

// id returns the id of the user or the keys with a name.
func (all traces) id(name string) string {
	if suffix := all.suffix(User.record(name)); suffix != "" && name != access.Anonymous {
		return name + access.SuffixMark + suffix
	}
	return name
}

// webID returns the id of the web identity PROVIDER:NAME.
func (all traces) webID(name string) string {
	provider, rest, _ := strings.Cut(name, ":")
	if suffix := all.suffix(Provider.record(provider)); suffix != "" {
		return provider + access.SuffixMark + suffix + ":" + rest
	}
	return name
}

// checkHolder refuses a name for a key that could pass for the id of somebody else.
func checkHolder(name string) error {
	if access.NameOf(name) != name || strings.HasSuffix(name, deletedSuffix) {
		return fmt.Errorf("%q looks like the id of a user: choose a name without %s", name, access.SuffixMark)
	}
	return nil
}

// holderID returns the id that a name has now, or will have when it is used again. isHeld says which.
func (r *Ring) holderID(name string) (id string, isHeld bool) {
	all := r.view().all
	if all == nil || len(all.traces) == 0 || access.NameOf(name) != name && !strings.Contains(name, ":") {
		return name, true
	}
	if isHeld = all.held()[User.record(name)]; isHeld || !strings.Contains(name, ":") {
		id = all.traces.id(name)
	} else {
		provider, _, _ := strings.Cut(name, ":")
		if strings.Contains(provider, access.SuffixMark) {
			return name, true
		}
		id = all.traces.webID(name)
		isHeld = all.held()[Provider.record(provider)]
	}
	if id != name && (name == access.Root || r.own().HasAccount(name)) { // these keep their ids
		return name, true
	}
	return id, isHeld
}

// Grantee returns the id that an ACL stores for what a client has named: the id of whoever has that name now, or else the text itself.
func (r *Ring) Grantee(text string) string {
	if first, isDeleted := strings.CutSuffix(text, deletedSuffix); isDeleted && r.ShownGrantee(first) == text {
		return first
	}
	if id, isHeld := r.holderID(text); isHeld {
		return id
	}
	return text
}

// ShownGrantee returns the text that an ACL shows for a stored id. Grantee turns that text into the same id.
func (r *Ring) ShownGrantee(id string) string {
	if next, _ := r.holderID(id); next != id {
		return id + deletedSuffix
	}
	return id
}
