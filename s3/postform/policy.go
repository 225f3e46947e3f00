package postform

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"weed/s3/s3err"
)

// Limits are the sizes of a file that a policy allows. Most 0 is any.
type Limits struct{ Least, Most int64 }

// uncovered are the fields that a policy need not name: what signs it, and the file.
var uncovered = map[string]bool{
	"policy": true, "file": true, "signature": true, "awsaccesskeyid": true,
	"x-amz-signature": true, "x-amz-algorithm": true, "x-amz-credential": true, "x-amz-date": true,
}

func forbidden(format string, args ...any) error {
	return s3err.AccessDenied.Because("Invalid according to Policy: "+format, args...)
}

func malformed(format string, args ...any) error {
	return s3err.InvalidPolicyDocument.Because("Invalid Policy: "+format, args...)
}

// notJSON is also what S3 says of values of a wrong type.
func notJSON() error { return malformed("Invalid JSON.") }

// A check compares the fields of a form with the conditions of its policy.
type check struct {
	fields map[string]string
	named  map[string]bool // by a condition
	limits Limits
}

// Check compares the fields of a form, with names in lower case, with a policy as it stands in the form. Every field must be
// named by a condition, so that nothing is stored that its author did not think of; the bucket, too, or the policy would do
// for any.
func Check(policy string, fields map[string]string, now time.Time) (Limits, error) {
	c := check{fields: fields, named: map[string]bool{}}
	conditions, err := readPolicy(policy, now)
	if err != nil {
		return c.limits, err
	}
	for _, raw := range conditions {
		if err := c.condition(raw); err != nil {
			return c.limits, err
		}
	}
	for name := range fields {
		if !c.named[name] && !uncovered[name] && !strings.HasPrefix(name, "x-ignore-") {
			return c.limits, forbidden("Extra input fields: %.80s", name)
		}
	}
	return c.limits, nil
}

// readPolicy returns the conditions of a policy that has not expired.
func readPolicy(policy string, now time.Time) ([]json.RawMessage, error) {
	text, err := base64.StdEncoding.DecodeString(policy)
	if err != nil {
		return nil, malformed("invalid Base64 encoding.")
	}
	if len(text) == 0 {
		return nil, malformed("Expecting '{' but found End-of-Input")
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(text, &members) != nil || members == nil {
		return nil, notJSON()
	}
	for name := range members {
		if name != "expiration" && name != "conditions" {
			return nil, malformed("Unexpected: %.40q", name)
		}
	}
	var expiration string
	switch raw := members["expiration"]; {
	case raw == nil:
		return nil, malformed("Policy missing expiration.")
	case json.Unmarshal(raw, &expiration) != nil:
		return nil, notJSON()
	}
	end, err := time.Parse(time.RFC3339, expiration)
	switch {
	case err != nil:
		return nil, malformed("Invalid 'expiration' value: '%.40s'", expiration)
	case members["conditions"] == nil:
		return nil, malformed("Policy missing conditions.")
	}
	var conditions []json.RawMessage
	if json.Unmarshal(members["conditions"], &conditions) != nil {
		return nil, malformed("Invalid 'conditions' value: must be a List.")
	}
	if !now.Before(end) {
		return nil, forbidden("Policy expired.")
	}
	return conditions, nil
}

// condition judges one: {"name": "value"}, or [operator, "$name", "value"].
func (c *check) condition(raw json.RawMessage) error {
	var list []json.RawMessage
	var operator string
	switch {
	case raw[0] == '{':
		return c.simple(raw)
	case raw[0] != '[' || json.Unmarshal(raw, &list) != nil:
		return malformed("Invalid condition test: must be a List or Object.")
	case len(list) == 0:
		return malformed("Invalid Condition: missing operation identifier.")
	case json.Unmarshal(list[0], &operator) != nil:
		return notJSON()
	}
	switch operator = strings.ToLower(operator); {
	case operator != "eq" && operator != "starts-with" && operator != "content-length-range":
		return malformed("Invalid Condition: unknown operation '%.40s'.", operator)
	case len(list) != 3:
		return malformed("Invalid %s: wrong number of arguments.", operator)
	case operator == "content-length-range":
		return c.limits.narrow(list[1], list[2])
	}
	var name, value string
	if json.Unmarshal(list[1], &name) != nil || json.Unmarshal(list[2], &value) != nil {
		return notJSON()
	}
	name, isField := strings.CutPrefix(name, "$")
	if !isField || !c.holds(operator, strings.ToLower(name), value) {
		return forbidden("Policy Condition failed: %.300s", raw)
	}
	return nil
}

// simple judges a condition that a field has a value.
func (c *check) simple(raw json.RawMessage) error {
	var equal map[string]any
	if json.Unmarshal(raw, &equal) != nil || len(equal) != 1 {
		return malformed("Invalid Simple-Condition: Simple-Conditions must have exactly one property specified.")
	}
	for name, v := range equal {
		value, isText := v.(string)
		if !isText {
			return malformed("Invalid Simple-Condition: value must be a string.")
		}
		if name = strings.ToLower(name); !c.holds("eq", name, value) {
			return forbidden("Policy Condition failed: %.300s", fmt.Sprintf("[%q, %q, %q]", "eq", "$"+name, value))
		}
	}
	return nil
}

// holds compares a field with a value, or with what it must start with. A Content-Type may be a list, and then each of it counts.
func (c *check) holds(operator, name, value string) bool {
	c.named[name] = true
	got := c.fields[name]
	if operator == "eq" {
		return got == value
	}
	if name != "content-type" {
		return strings.HasPrefix(got, value)
	}
	for one := range strings.SplitSeq(got, ",") {
		if !strings.HasPrefix(strings.TrimSpace(one), value) {
			return false
		}
	}
	return true
}

// narrow takes the bounds of one more condition, as numbers or as texts.
func (l *Limits) narrow(from, to json.RawMessage) error {
	var least, most json.Number
	if json.Unmarshal(from, &least) != nil || json.Unmarshal(to, &most) != nil {
		return notJSON()
	}
	low, err1 := least.Int64()
	high, err2 := most.Int64()
	if err1 != nil || err2 != nil || low < 0 || high < max(low, 1) {
		return malformed("Invalid content-length-range: from %s to %s", least, most)
	}
	l.Least = max(l.Least, low)
	if l.Most == 0 || high < l.Most {
		l.Most = high
	}
	return nil
}
