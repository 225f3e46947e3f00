package access

import (
	"encoding/json"
	"slices"
	"strings"
)

// principals are those whom a statement of a bucket's policy is about. The zero value is everybody.
type principals struct {
	users    []string // by name
	accounts []string // by the ID that owners are shown with
	not      bool     // everybody else
	signers  bool     // everybody with a key
}

// isNamed reports whether the statement is only about identities that it names.
func (p *principals) isNamed() bool { return !p.not && len(p.users)+len(p.accounts) > 0 }

// steps is the cost of include.
func (p *principals) steps() int { return len(p.users) + 2*len(p.accounts) }

// include reports whether a statement is about an identity.
//
// An id gives rights only to its own identity. But where an id takes rights away, it stands for everybody who gets that name later:
// a user must not escape a Deny by being deleted and created again.
func (p *principals) include(who *Identity, deny bool) bool {
	if len(p.users)+len(p.accounts) == 0 {
		return !p.not
	}
	named := p.signers || slices.Contains(p.users, who.Name) || slices.Contains(p.accounts, who.Account) ||
		deny != p.not && who.hasPredecessor() && slices.ContainsFunc(p.accounts, func(id string) bool { return NameOf(id) == who.Name })
	// Only "*" and NotPrincipal reach anonymous clients, so that IsPublic sees every way in which they get in.
	return p.not != (who.Name != Anonymous && named)
}

// readOwnAccount gives the account that GetCallerIdentity shows its meaning in AWS. A Deny applies to all its users. Otherwise it
// stands only for root.
func (p *principals) readOwnAccount(deny bool) {
	if slices.Contains(p.accounts, AccountNumber) {
		p.signers, p.users = deny && !p.not, append(p.users, Root)
	}
}

func badPrincipal(value string) error {
	return malformed("Invalid principal in policy", `%.80s is none of "*", "NAME" and {"AWS": "%sNAME"}`, value, userARN)
}

func readPrincipals(value json.RawMessage, not bool) (principals, error) {
	p, everybody := principals{not: not}, false
	members := map[string]json.RawMessage{"": value}
	if value[0] == '{' {
		var err error
		if members, err = object(value); err != nil || len(members) == 0 || members[""] != nil {
			return p, badPrincipal(string(value))
		}
	}
	for kind, raw := range members {
		names, err := texts(raw)
		if err != nil || kind != "" && kind != "AWS" && kind != "CanonicalUser" {
			return p, badPrincipal(string(value))
		}
		for _, name := range names {
			if name == "*" && kind != "CanonicalUser" {
				everybody = true
			} else if !p.add(name, kind == "CanonicalUser") {
				return p, badPrincipal(name)
			}
		}
	}
	if everybody {
		p.users, p.accounts = nil, nil
	}
	return p, nil
}

// add reports whether a text names a user or an account.
func (p *principals) add(text string, isAccount bool) bool {
	user, account := text, text
	if rest, isARN := strings.CutPrefix(text, "arn:aws:iam::"); isAccount {
		user = ""
	} else if isARN {
		number, resource, _ := strings.Cut(rest, ":")
		if user, account = "", ""; resource == "root" {
			account = number
		} else if name, isUser := strings.CutPrefix(resource, "user/"); isUser {
			user = name[strings.LastIndexByte(name, '/')+1:] // a path of IAM is no part of the name
		}
	}
	name := user + account
	if name == "" || user == Anonymous || account == Anonymous || strings.ContainsAny(name, "*?") || strings.HasPrefix(name, "arn:") {
		return false
	}
	if user != "" {
		p.users = append(p.users, user)
	}
	if account != "" {
		p.accounts = append(p.accounts, account)
	}
	return true
}

// Names reports whether a principal or a condition of the policy has this name, or an id of that name.
func (p *Policy) Names(name string) bool {
	return p != nil && slices.ContainsFunc(p.statements, func(s statement) bool {
		return slices.Contains(s.principals.users, name) || slices.ContainsFunc(s.principals.accounts, func(id string) bool { return NameOf(id) == name }) ||
			slices.ContainsFunc(s.conditions, func(c condition) bool { return c.names(name) })
	})
}

// names reports whether a condition about the user has this name among its values.
func (c *condition) names(name string) bool {
	return (c.key == userIDKey || c.key == "aws:username" || c.key == "aws:principalarn") && slices.ContainsFunc(c.values, func(t template) bool {
		return strings.EqualFold(NameOf(t.source[strings.LastIndexByte(t.source, '/')+1:]), name)
	})
}
