package access

import (
	"cmp"
	"encoding/json"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"
)

// A condition is one key of a statement's Condition, with an operator.
type condition struct {
	operator
	key      string // see FactName
	values   []template
	ifExists bool // a request without the key meets the condition
	set      setRule
}

// A setRule says how many of a request's values must meet a condition.
type setRule byte

const (
	single setRule = iota
	forAny
	forAll // which holds for none, too
)

// An operator compares what a request has with a value of the policy. With not, no value may be the same.
type operator struct {
	kind    keyKind                      // of the values; unknownKey for Null, which takes any key
	same    func(value, got string) bool // nil for Null, and for a pattern
	not     bool
	pattern bool
	arn     bool // the pattern's account number is ignored, as that of a principal is
}

func (o *operator) isNull() bool { return o.kind == unknownKey }

// compare reports whether a value of the policy is the same as one of the request.
func (o *operator) compare(value, got string, left *budget) bool {
	switch {
	case o.arn && left.spend(128+len(value)):
		if parts := strings.SplitN(value, ":", 6); len(parts) == 6 {
			parts[4] = AccountNumber
			value = strings.Join(parts, ":")
		}
		return left.match(value, got, true)
	case o.pattern:
		return left.match(value, got, true)
	case o.kind == textKey:
		return left.spend(4+len(value)) && o.same(value, got)
	}
	return left.spend(256+16*(len(value)+len(got))) && o.same(value, got) // both are parsed
}

func equal(value, got string) bool { return value == got }

var operators = func() map[string]operator {
	all := map[string]operator{"Null": {}, "Bool": {kind: boolKey, same: strings.EqualFold}}
	add := func(plain, negated string, op operator) {
		all[plain] = op
		op.not = true
		all[negated] = op
	}
	add("StringEquals", "StringNotEquals", operator{kind: textKey, same: equal})
	add("StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase", operator{kind: textKey, same: strings.EqualFold})
	add("StringLike", "StringNotLike", operator{kind: textKey, pattern: true})
	add("ArnEquals", "ArnNotEquals", operator{kind: textKey, pattern: true, arn: true})
	add("ArnLike", "ArnNotLike", operator{kind: textKey, pattern: true, arn: true})
	add("IpAddress", "NotIpAddress", operator{kind: addressKey, same: inRange})
	for family, kind := range map[string]keyKind{"Numeric": numberKey, "Date": dateKey} {
		ordered := func(outcomes ...int) operator {
			return operator{kind: kind, same: func(value, got string) bool {
				a, ok1 := readNumber(kind, got)
				b, ok2 := readNumber(kind, value)
				return ok1 && ok2 && slices.Contains(outcomes, cmp.Compare(a, b))
			}}
		}
		add(family+"Equals", family+"NotEquals", ordered(0))
		all[family+"LessThan"], all[family+"LessThanEquals"] = ordered(-1), ordered(-1, 0)
		all[family+"GreaterThan"], all[family+"GreaterThanEquals"] = ordered(1), ordered(1, 0)
	}
	return all
}()

// readNumber reads a number. A date is ISO 8601 or Unix seconds, and becomes the second.
func readNumber(kind keyKind, text string) (float64, bool) {
	if n, err := strconv.ParseFloat(text, 64); err == nil {
		return n, !math.IsNaN(n) && !math.IsInf(n, 0)
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil && kind == dateKey {
			return float64(t.UnixMilli()) / 1000, true
		}
	}
	return 0, false
}

// readConditions reads Condition: {operator: {key: value or values}}. Covered are the actions of the statement, apart for each pattern.
func readConditions(value json.RawMessage, covered [][]action) (list []condition, err error) {
	byOperator, err := object(value)
	if err != nil {
		return nil, err
	}
	checked := map[string]bool{}
	for name, keys := range byOperator {
		byKey, err := object(keys)
		if err != nil {
			return nil, err
		}
		if len(byKey) == 0 {
			return nil, invalid("The condition %.80s has no key", name)
		}
		form, err := readOperator(name)
		if err != nil {
			return nil, err
		}
		for key, raw := range byKey {
			// All tags fit the same actions. Checking each would take the product of the numbers of conditions and of actions.
			kind, _, _ := strings.Cut(strings.ToLower(key), "/")
			c, unchecked := form, covered
			if checked[kind] {
				unchecked = nil
			}
			if err := c.read(name, key, raw, unchecked); err != nil {
				return nil, err
			}
			checked[kind] = true
			list = append(list, c)
		}
	}
	return list, nil
}

func readOperator(name string) (c condition, err error) {
	plain, ifExists := strings.CutSuffix(name, "IfExists")
	if rest, found := strings.CutPrefix(plain, "ForAllValues:"); found {
		plain, c.set = rest, forAll
	} else if rest, found := strings.CutPrefix(plain, "ForAnyValue:"); found {
		plain, c.set = rest, forAny
	}
	op, known := operators[plain]
	if !known || op.isNull() && plain != name {
		return c, invalid("Invalid Condition type : %.80s", name)
	}
	c.operator, c.ifExists = op, ifExists
	return c, nil
}

// read checks the key and its values.
func (c *condition) read(operator, written string, raw json.RawMessage, covered [][]action) (err error) {
	var known bool
	if c.key, known = FactName(written); !known {
		return malformed("Policy has an invalid condition key", "this server does not evaluate %.80s", c.key)
	}
	key := conditionKeyOf(c.key)
	for _, some := range covered {
		if key.actions != nil && !slices.ContainsFunc(some, func(a action) bool { return slices.Contains(key.actions, a) }) {
			return invalid("Conditions do not apply to combination of actions and resources in statement")
		}
	}
	if !c.isNull() && c.kind != key.kind && (c.kind != numberKey || c.key != "aws:epochtime") {
		return invalid("This server does not evaluate the condition %.80s of %.80s", operator, written)
	}
	values, err := scalars(raw)
	for i := 0; i < len(values) && err == nil; i++ {
		var t template
		if err = c.check(values[i]); err == nil {
			t, err = readTemplate(values[i])
		}
		c.values = append(c.values, t)
	}
	return err
}

// check refuses a value that the operator can't compare.
func (c *condition) check(value string) error {
	switch c.kind {
	case addressKey:
		if _, err := readRange(value); err != nil {
			return invalid("Invalid IP address in Conditions")
		}
	case boolKey, unknownKey:
		if !strings.EqualFold(value, "true") && !strings.EqualFold(value, "false") {
			return invalid("A condition of %s is true or false", c.key)
		}
	case numberKey, dateKey:
		if _, ok := readNumber(c.kind, value); !ok {
			return invalid("A condition of %s needs a number, or for a date a time like 2030-01-01T00:00:00Z", c.key)
		}
	case textKey:
	}
	return nil
}

// holds reports whether a fact meets the condition.
func (c *condition) holds(got string, found, deny bool, q *question) bool {
	switch {
	case c.isNull():
		return q.left.spend(8*len(c.values)) && slices.ContainsFunc(c.values, func(t template) bool { return strings.EqualFold(t.text, "true") != found })
	case !found:
		return c.ifExists || c.set == forAll || c.set == single && c.not
	case c.key == "s3:if-match", c.key == "s3:if-none-match":
		return c.holdsForETags(got, deny, q)
	case c.key != "s3:requestobjecttagkeys": // in any other fact a NUL is the client's text
		return c.meets(got, deny, q)
	}
	// Without a set rule a negated operator means that none of the values is the same.
	all := c.set == forAll || c.set == single && c.not
	for one := range strings.SplitSeq(got, "\x00") {
		if c.meets(one, deny, q) != all {
			return !all
		}
	}
	return all
}

func (c *condition) meets(got string, deny bool, q *question) bool {
	for i := 0; i < len(c.values) && q.left >= 0; i++ {
		t := &c.values[i]
		value, ok := t.of(q.who, c.pattern, &q.left)
		if ok && (c.compare(value, got, &q.left) || deny != c.not && c.compareSpellings(value, got, &q.left)) {
			return !c.not
		}
		if ok && deny != c.not && (c.key == userIDKey || t.hasUserID) && q.who.hasPredecessor() { // see principals.include
			value, _ = t.of(q.who.first(), c.pattern, &q.left)
			if q.left.spend(256+8*(len(value)+len(got))) && c.compare(q.who.withoutSuffixes(value), q.who.withoutSuffixes(got), &q.left) {
				return !c.not
			}
		}
	}
	return c.not
}

// isNarrow reports whether the condition lets in so few addresses or users that the statement is not public, as S3 counts.
func (c *condition) isNarrow() bool {
	if c.isNull() || c.not || c.ifExists || c.set == forAll {
		return false
	}
	return !slices.ContainsFunc(c.values, func(t template) bool {
		if c.key == "aws:username" || c.key == "aws:principalarn" {
			return strings.ContainsAny(t.shape(), "*?")
		}
		if c.key == "aws:principalaccount" { // a wildcard or a word may match the account "anonymous"
			return strings.Trim(t.shape(), "0123456789") != ""
		}
		r, _ := readRange(t.text)
		return c.kind != addressKey || r.Bits() < 8 || r.Addr().Is6() && r.Bits() < 32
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
