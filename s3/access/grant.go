package access

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"weed/internal/security/auth"
)

// A grant gives a right: in the cluster, below a directory of the filer, or in buckets.
type grant struct {
	right       right
	dir         string // "" unless it is for the filer
	bucket, key string // patterns; "" is all
}

// NewIdentity returns an identity with actions in the words of ReadIdentities, and policies of ReadUserPolicy. Its account is its
// name.
func NewIdentity(name string, actions []string, policies ...*Policy) (*Identity, error) {
	who := &Identity{Name: name, Account: name}
	for _, action := range actions {
		g, err := parseGrant(action)
		if err != nil {
			return nil, err
		}
		who.grants = append(who.grants, g)
	}
	if len(policies) > 0 {
		who.policy = &Policy{}
	}
	for _, p := range policies {
		who.policy.add(p.statements...)
	}
	return who, nil
}

func parseGrant(text string) (grant, error) {
	name, scope, scoped := strings.Cut(text, ":")
	r, known := rightNames[name]
	g := grant{right: r}
	switch {
	case !known:
		return g, fmt.Errorf("unknown action %q: there are Admin, Read, Write, List and Tagging, alone or as Read:bucket, Read:bucket/prefix* or "+
			"Read:/directory, and Blobs, ReadBlobs and Monitor", text)
	case !scoped:
	case r&(blobs|readBlobs|monitor) != 0:
		return g, fmt.Errorf("action %q: %s is for the whole cluster, and takes no colon", text, name)
	case scope == "":
		return g, fmt.Errorf("action %q names no bucket after its colon", text)
	case scope[0] == '/':
		// No patterns: a directory is moved and deleted as a whole, so a right to it must hold for all that is in it.
		dir := strings.TrimSuffix(scope, "/*") + "/"
		if strings.Contains(dir, "*") || strings.Contains(dir, "/../") {
			return g, fmt.Errorf("action %q: name a directory of the filer, without * and ..: the right applies to everything below it", text)
		}
		g.dir = path.Clean(dir)
	default:
		g.bucket, g.key, _ = strings.Cut(scope, "/")
	}
	return g, nil
}

// givenBy are the actions that give a right outside of buckets, besides Admin. Clients of blobs ask for the status of masters.
var givenBy = map[auth.Right]right{
	auth.WriteBlobs: blobs, auth.ReadBlobs: blobs | readBlobs, auth.Monitor: monitor | blobs,
	auth.Read: read, auth.Write: write, auth.List: list, auth.Tag: tagging,
}

// Who implements auth.User.
func (i *Identity) Who() string { return i.Name }

// May implements auth.User.
func (i *Identity) May(wanted auth.Right, at string) bool {
	// An administrator can create keys, and so could outlive its session. A session policy speaks only of buckets.
	if i.temporary && wanted == auth.Administer || i.limit != nil || i.confined != nil {
		return false
	}
	return slices.ContainsFunc(i.grants, func(g grant) bool {
		switch {
		case g.right&(givenBy[wanted]|admin) == 0 || g.bucket != "":
			return false
		case g.dir != "":
			return auth.Within(at, g.dir)
		}
		return at == "" || g.right == admin // Read alone is for buckets, as in SeaweedFS
	})
}

// For returns the identity for one request, of which the conditions of its policies ask.
func (i *Identity) For(facts Facts) *Identity {
	p, limit := i.policy.For(facts), i.limit.For(facts)
	if p == i.policy && limit == i.limit {
		return i
	}
	one := *i
	one.policy, one.limit = p, limit
	return &one
}
