package s3

import (
	"slices"

	"weed/internal/bucket/acl"
)

// bound returns a client's list as it is stored. A grant to a name goes to whoever has that name now.
func (s *Server) bound(list acl.List) acl.List {
	if s.ring != nil {
		return withIDs(list, s.ring.Grantee)
	}
	return list
}

// shownID returns a stored id as an ACL shows it.
func (s *Server) shownID(id string) string {
	if s.ring != nil {
		return s.ring.ShownGrantee(id)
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
