package access

import (
	"strings"
)

// literal precedes a byte of a pattern that stands for itself. UTF-8 never has this byte.
const literal = 0xff

// AccountNumber stands in the ARNs that this server shows, because tools expect twelve digits. A principal may have any number.
const AccountNumber = "000000000000"

// userARN begins the name of a user in a policy.
const userARN = "arn:aws:iam::" + AccountNumber + ":user/"

const userIDKey = "aws:userid"

// fact returns the condition keys that the identity decides, or that are the same for all requests. They are also the variables of policies.
func (i *Identity) fact(key string) (value string, found, isOwn bool) {
	signed := i.Name != Anonymous
	switch key {
	case "aws:username":
		return i.Name, signed, true
	case userIDKey:
		return i.Account, true, true
	case "aws:principalarn":
		return userARN + i.Name, signed, true
	case "aws:principalaccount":
		if signed {
			return AccountNumber, true, true
		}
		return Anonymous, true, true
	case "aws:principaltype":
		if signed {
			return "User", true, true
		}
		return "Anonymous", true, true
	case "aws:resourceaccount", "s3:resourceaccount":
		return AccountNumber, true, true
	case "aws:principalisawsservice": // as in AWS, an anonymous request lacks it
		return "false", signed, true
	case "aws:viaawsservice":
		return "false", true, true
	}
	return "", false, isOfServices[key]
}

// A template is a text of a policy that may have variables: ${aws:username}, ${aws:username, 'default'}, or ${*}, ${?} and ${$} for those signs.
type template struct {
	text      string // all of it, if there are no variables; otherwise what follows the last one
	variables []variable
	start     string // as a pattern, it matches only texts with this prefix
	source    string // as it was written
	hasUserID bool
}

type variable struct {
	before   string
	key      string // in lower case; "" for a sign
	fallback *string
}

func readTemplate(text string) (t template, err error) {
	t.source = text
	if t.start, _, _ = strings.Cut(text, "${"); strings.ContainsAny(t.start, "*?") {
		t.start = t.start[:strings.IndexAny(t.start, "*?")]
	}
	for {
		before, rest, found := strings.Cut(text, "${")
		if t.text = text; !found {
			return t, nil
		}
		inner, after, closed := strings.Cut(rest, "}")
		key, quoted, hasDefault := strings.Cut(inner, ",")
		v := variable{before: before, key: strings.ToLower(strings.TrimSpace(key))}
		_, _, known := root.fact(v.key)
		switch quoted = strings.TrimSpace(quoted); {
		case closed && (inner == "*" || inner == "?" || inner == "$"):
			v.key, v.fallback = "", &inner
		case !closed || !known:
			return t, invalid("This server does not evaluate the variable ${%.80s}: it has aws:username, aws:userid, aws:PrincipalAccount, aws:PrincipalArn and aws:PrincipalType", inner)
		case hasDefault && (len(quoted) < 2 || quoted[0] != '\'' || quoted[len(quoted)-1] != '\''):
			return t, invalid("The default of the variable ${%.80s} must be in single quotes", inner)
		case hasDefault:
			quoted = quoted[1 : len(quoted)-1]
			v.fallback = &quoted
		}
		t.hasUserID = t.hasUserID || v.key == userIDKey
		t.variables, text = append(t.variables, v), after
	}
}

var signs = strings.NewReplacer("*", "\xff*", "?", "\xff?", "\xff", "\xff\xff")

// of returns the text for an identity. In a pattern the values stand for themselves, so that a user named * gets nobody else's keys.
// ok is false if a variable has no value. Such a text matches nothing.
func (t *template) of(who *Identity, pattern bool, left *budget) (_ string, ok bool) {
	if len(t.variables) == 0 {
		return t.text, true
	}
	var b strings.Builder
	for _, v := range t.variables {
		value, found, _ := who.fact(v.key)
		if !found && v.fallback == nil {
			return "", false
		} else if !found {
			value = *v.fallback
		}
		if !left.spend(64 + len(v.before) + 4*len(value)) {
			return "", false
		}
		if pattern {
			value = signs.Replace(value)
		}
		b.WriteString(v.before)
		b.WriteString(value)
	}
	return b.String() + t.text, true
}

// shape returns the text with a star for each variable.
func (t *template) shape() string {
	var b strings.Builder
	for _, v := range t.variables {
		b.WriteString(v.before + "*")
	}
	return b.String() + t.text
}
