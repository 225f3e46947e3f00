package s3

import (
	"slices"

	"weed/internal/acl"
)

// grantees are Keys whose identities may have other ids than their names.
type grantees interface {
	// Grantee returns the id to store for a name or an id that a client has sent.
	Grantee(text string) string
	// ShownGrantee returns a text for which Grantee returns the id.
	ShownGrantee(id string) string
}

// bound returns a client's list as it is stored. A grant to a name goes to whoever has that name now.
func (s *Server) bound(list acl.List) acl.List {
	if ids, ok := s.keys.(grantees); ok {
		return withIDs(list, ids.Grantee)
	}
	return list
}

// shownID returns a stored id as an ACL shows it.
func (s *Server) shownID(id string) string {
	if ids, ok := s.keys.(grantees); ok {
		return ids.ShownGrantee(id)
	}
	return id
}

func withIDs(list acl.List, replace func(id string) string) acl.List {
	list = slices.Clone(list)
	for i := range list {
		if list[i].ID != "" {
			list[i].ID = replace(list[i].ID)
		}
	}
	return list
}
