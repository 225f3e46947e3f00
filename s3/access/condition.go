package access

import (
	"encoding/json"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Facts are what conditions ask of a request, by the name of a condition key in lower case. found is false where the
// request has no such thing.
type Facts interface {
	Fact(key string) (value string, found bool)
}

// A condition is one key of a statement's Condition, with an operator.
type condition struct {
	operator
	key      string // in lower case
	values   []string
	ifExists bool // a request without the key meets the condition
}

// An operator compares what a request has with a value of the policy. With not, no value may be the same.
type operator struct {
	kind keyKind
	same func(value, got string) bool
	not  bool
}

type keyKind byte

const (
	textKey keyKind = iota
	addressKey
	boolKey
)

func equal(value, got string) bool { return value == got }
func like(value, got string) bool  { return match(value, got, true) }

// operators are those that are evaluated; S3 knows the others.
var (
	operators = map[string]operator{
		"StringEquals": {textKey, equal, false}, "StringNotEquals": {textKey, equal, true},
		"StringEqualsIgnoreCase": {textKey, strings.EqualFold, false}, "StringNotEqualsIgnoreCase": {textKey, strings.EqualFold, true},
		"StringLike": {textKey, like, false}, "StringNotLike": {textKey, like, true},
		"IpAddress": {addressKey, inRange, false}, "NotIpAddress": {addressKey, inRange, true},
		"Bool": {boolKey, strings.EqualFold, false},
	}
	otherOperators = []string{"NumericEquals", "NumericNotEquals", "NumericLessThan", "NumericLessThanEquals", "NumericGreaterThan", "NumericGreaterThanEquals",
		"DateEquals", "DateNotEquals", "DateLessThan", "DateLessThanEquals", "DateGreaterThan", "DateGreaterThanEquals",
		"BinaryEquals", "ArnEquals", "ArnLike", "ArnNotEquals", "ArnNotLike", "Null"}
)

// conditionKeys are those that requests are asked for, with the only actions that have them, or nil.
var conditionKeys = map[string]struct {
	kind    keyKind
	actions []action
}{
	"aws:sourceip":        {addressKey, nil},
	"aws:securetransport": {boolKey, nil},
	"aws:referer":         {textKey, nil},
	"aws:useragent":       {textKey, nil},
	"s3:prefix":           {textKey, named("ListBucket ListBucketVersions")},
	"s3:delimiter":        {textKey, named("ListBucket ListBucketVersions")},
	"s3:x-amz-acl":        {textKey, named("PutObject PutObjectAcl PutObjectVersionAcl PutBucketAcl CreateBucket")},
	"s3:versionid": {textKey, named(`GetObjectVersion GetObjectVersionAcl GetObjectVersionAttributes GetObjectVersionTagging
		PutObjectVersionAcl PutObjectVersionTagging DeleteObjectVersion DeleteObjectVersionTagging`)},
}

// readConditions reads Condition: {operator: {key: value or values}}. Covered are the actions of the statement, apart for each pattern.
func readConditions(value json.RawMessage, covered [][]action) (list []condition, err error) {
	byOperator, err := object(value)
	if err != nil {
		return nil, err
	}
	for name, keys := range byOperator {
		byKey, err := object(keys)
		if err != nil {
			return nil, err
		}
		if len(byKey) == 0 {
			return nil, invalid("The condition %.80s has no key", name)
		}
		plain, ifExists := strings.CutSuffix(name, "IfExists")
		plain, forAll := strings.CutPrefix(plain, "ForAllValues:")
		plain, forAny := strings.CutPrefix(plain, "ForAnyValue:")
		op, evaluated := operators[plain]
		if !evaluated && !slices.Contains(otherOperators, plain) || ifExists && plain == "Null" {
			return nil, invalid("Invalid Condition type : %.80s", name)
		}
		evaluated = evaluated && !forAll && !forAny // which are about lists, and no key here is one
		for key, raw := range byKey {
			c := condition{operator: op, key: strings.ToLower(key), ifExists: ifExists}
			if err := c.read(raw, covered); err != nil {
				return nil, err
			}
			if !evaluated || conditionKeys[c.key].kind != op.kind {
				return nil, invalid("This server does not evaluate the condition %.80s of %.80s", name, key)
			}
			list = append(list, c)
		}
	}
	return list, nil
}

// read checks the key and its values.
func (c *condition) read(raw json.RawMessage, covered [][]action) (err error) {
	key, known := conditionKeys[c.key]
	if !known {
		return malformed("Policy has an invalid condition key", "this server does not evaluate %.80s", c.key)
	}
	for _, some := range covered {
		if key.actions != nil && !slices.ContainsFunc(some, func(a action) bool { return slices.Contains(key.actions, a) }) {
			return invalid("Conditions do not apply to combination of actions and resources in statement")
		}
	}
	if string(raw) == "true" || string(raw) == "false" {
		raw = json.RawMessage(strconv.Quote(string(raw)))
	}
	if c.values, err = texts(raw); err != nil {
		return err
	}
	for _, v := range c.values {
		if _, err := readRange(v); err != nil && key.kind == addressKey {
			return invalid("Invalid IP address in Conditions")
		}
		if key.kind == boolKey && !strings.EqualFold(v, "true") && !strings.EqualFold(v, "false") {
			return invalid("A condition of %s is true or false", c.key)
		}
		if strings.Contains(v, "${") {
			return invalid("This server does not evaluate variables in conditions: %.80s", v)
		}
	}
	return nil
}

// holds reports whether a request meets the condition.
func (c *condition) holds(facts Facts) bool {
	got, found := facts.Fact(c.key)
	if !found {
		return c.not || c.ifExists
	}
	return c.not != slices.ContainsFunc(c.values, func(v string) bool { return c.same(v, got) })
}

// isNarrow reports whether the condition lets in few enough addresses that the statement is not public, as S3 counts.
func (c *condition) isNarrow() bool {
	return c.kind == addressKey && !c.not && !c.ifExists && !slices.ContainsFunc(c.values, func(v string) bool {
		r, _ := readRange(v)
		return r.Bits() < 8 || r.Addr().Is6() && r.Bits() < 32
	})
}

func inRange(value, got string) bool {
	r, err1 := readRange(value)
	addr, err2 := netip.ParseAddr(got)
	return err1 == nil && err2 == nil && r.Contains(addr.Unmap().WithZone(""))
}

// readRange reads an address, or a range of them.
func readRange(text string) (netip.Prefix, error) {
	if strings.Contains(text, "/") {
		return netip.ParsePrefix(text)
	}
	addr, err := netip.ParseAddr(text)
	return netip.PrefixFrom(addr, addr.BitLen()), err
}
