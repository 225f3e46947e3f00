// Package events has what the servers and tools share about the event notifications of S3: the rules of a bucket, the records of events, and
// the stored form of a target. It does no I/O. Package objects writes events, and filer/internal/notify delivers them.
package events

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// Name is the eventName of a record. In rules it has the prefix "s3:".
type Name string

// The events that this server sends.
const (
	Put          Name = "ObjectCreated:Put"
	Post         Name = "ObjectCreated:Post"
	Copy         Name = "ObjectCreated:Copy"
	Complete     Name = "ObjectCreated:CompleteMultipartUpload"
	Delete       Name = "ObjectRemoved:Delete"
	Marker       Name = "ObjectRemoved:DeleteMarkerCreated"
	Expired      Name = "LifecycleExpiration:Delete"
	ExpiryMarker Name = "LifecycleExpiration:DeleteMarkerCreated"
	TagsPut      Name = "ObjectTagging:Put"
	TagsDeleted  Name = "ObjectTagging:Delete"
	ACLPut       Name = "ObjectAcl:Put"
	RetentionPut Name = "ObjectRetention:Put"
)

var names = []Name{Put, Post, Copy, Complete, Delete, Marker, Expired, ExpiryMarker, TagsPut, TagsDeleted, ACLPut, RetentionPut}

// Creates reports whether the event is about a new object.
func (n Name) Creates() bool { return strings.HasPrefix(string(n), "ObjectCreated:") }

// is reports whether an event type of a rule, such as s3:ObjectCreated:*, selects the event.
func (n Name) is(selector string) bool {
	selector, ok := strings.CutPrefix(selector, "s3:")
	group, _, _ := strings.Cut(string(n), ":")
	return ok && (selector == string(n) || strings.HasSuffix(selector, ":*") && selector[:len(selector)-2] == group)
}

// neverSent matches event types that a rule may name beside others. Most belong to features that this server lacks. Reads are an addition
// of MinIO, and mc asks for them by default.
var neverSent = regexp.MustCompile(`^s3:(ReducedRedundancyLostObject|LifecycleTransition|IntelligentTiering|` +
	`(ObjectAccessed|ObjectRestore|ObjectTransition|ObjectAnnotation|Replication):(\*|\w+))$`)

// Group is a word for people that stands for an event type.
type Group struct{ Word, Selector string }

// Groups cover all events.
var Groups = []Group{{"created", "s3:ObjectCreated:*"}, {"removed", "s3:ObjectRemoved:*"}, {"expired", "s3:LifecycleExpiration:*"},
	{"tags", "s3:ObjectTagging:*"}, {"acl", "s3:ObjectAcl:Put"}, {"retention", "s3:ObjectRetention:Put"}}

// Form is the element in which a client has written a rule. All forms work alike.
type Form string

// The forms.
const (
	Queue  Form = "Queue"
	Topic  Form = "Topic"
	Lambda Form = "CloudFunction"
)

// Rule sends some events of a bucket to a target.
type Rule struct {
	ID     string   `json:"id"`
	Form   Form     `json:"form"`
	ARN    string   `json:"arn"` // as the client has written it
	Events []string `json:"events"`
	Prefix string   `json:"prefix,omitempty"`
	Suffix string   `json:"suffix,omitempty"`
}

// Rules are the notification configuration of a bucket.
type Rules []Rule

// Limits of rules.
const (
	MaxRules       = 100
	maxIDBytes     = 255
	maxARNBytes    = 255
	maxFilterBytes = 3 * 1024 // a whole key, percent-encoded
)

var targetName = regexp.MustCompile(`^[A-Za-z0-9_][A-Za-z0-9_-]{0,63}$`)

// CheckName accepts the name of a target.
func CheckName(name string) error {
	if !targetName.MatchString(name) {
		return fmt.Errorf("%.80q can't be the name of a target: use 1 to 64 letters, digits, _ and -", name)
	}
	return nil
}

// ARN returns the usual ARN of a target.
func ARN(target string) string { return "arn:aws:sqs:::" + target }

// Target returns the name in the rule's ARN, or "". Partition, region and account do not count, so configurations for AWS and MinIO keep working.
func (r *Rule) Target() string {
	head, rest := [5]string{}, r.ARN // arn:partition:service:region:account:rest
	for i := range head {
		head[i], rest, _ = strings.Cut(rest, ":")
	}
	switch {
	case head[0] != "arn":
		return ""
	case head[1] == "minio" && rest == "webhook":
		return head[4]
	case head[2] == "lambda":
		return strings.TrimPrefix(rest, "function:")
	case head[1] != "minio" && (head[2] == "sqs" || head[2] == "sns"):
		return rest
	}
	return ""
}

func (r *Rule) selects(n Name) bool { return slices.ContainsFunc(r.Events, n.is) }

// Matches reports whether the rule asks for an event about a key. AWS wants filters URL-encoded and MinIO does not, so both spellings match.
func (r *Rule) Matches(n Name, key string) bool {
	passes := func(has func(text, part string) bool, part string) bool {
		if has(key, part) {
			return true
		}
		plain, err := url.QueryUnescape(part)
		return err == nil && has(key, plain)
	}
	return r.selects(n) && passes(strings.HasPrefix, r.Prefix) && passes(strings.HasSuffix, r.Suffix)
}

// Unsent returns the event types of the rule that this server never sends.
func (r *Rule) Unsent() []string {
	return slices.DeleteFunc(slices.Clone(r.Events), func(selector string) bool { return !neverSent.MatchString(selector) })
}

// Summary describes the rule for people.
func (r *Rule) Summary() string {
	var words []string
	for _, selector := range r.Events {
		if i := slices.IndexFunc(Groups, func(g Group) bool { return g.Selector == selector }); i >= 0 {
			selector = Groups[i].Word
		} else if neverSent.MatchString(selector) {
			selector += " (never sent)"
		}
		words = append(words, selector)
	}
	text := strings.Join(words, ", ")
	if r.Prefix != "" {
		text += fmt.Sprintf("; prefix %q", r.Prefix)
	}
	if r.Suffix != "" {
		text += fmt.Sprintf("; suffix %q", r.Suffix)
	}
	return text + "; to " + r.Target()
}

func (r *Rule) check() error {
	switch {
	case len(r.ID) > maxIDBytes || len(r.ARN) > maxARNBytes || len(r.Prefix) > maxFilterBytes || len(r.Suffix) > maxFilterBytes:
		return fmt.Errorf("an Id and an ARN have at most %d bytes, and a filter %d", maxIDBytes, maxFilterBytes)
	case CheckName(r.Target()) != nil:
		return fmt.Errorf("%q is not the ARN of a target: write %s", r.ARN, ARN("NAME"))
	}
	for _, selector := range r.Events {
		if !neverSent.MatchString(selector) && !slices.ContainsFunc(names, func(n Name) bool { return n.is(selector) }) {
			return fmt.Errorf("the event %.80q is not supported: give one like s3:ObjectCreated:*", selector)
		}
	}
	if !slices.ContainsFunc(names, r.selects) {
		return errors.New("it has no event that this server sends: give one like s3:ObjectCreated:*. Reads have no events")
	}
	return nil
}

// overlaps reports whether two rules would send one event twice to the same target.
func (r *Rule) overlaps(other *Rule) bool {
	return r.Target() == other.Target() && slices.ContainsFunc(names, func(n Name) bool { return r.selects(n) && other.selects(n) }) &&
		(strings.HasPrefix(r.Prefix, other.Prefix) || strings.HasPrefix(other.Prefix, r.Prefix)) &&
		(strings.HasSuffix(r.Suffix, other.Suffix) || strings.HasSuffix(other.Suffix, r.Suffix))
}

// Check returns what is wrong with the rules. It does not know which targets exist.
func (rules Rules) Check() error {
	if len(rules) > MaxRules {
		return fmt.Errorf("a bucket has at most %d event rules", MaxRules)
	}
	for i := range rules {
		r := &rules[i]
		if err := r.check(); err != nil {
			return fmt.Errorf("rule %.80q: %w", r.ID, err)
		}
		for j := range rules[:i] {
			if rules[j].ID == r.ID {
				return fmt.Errorf("two rules have the Id %q", r.ID)
			}
			if r.overlaps(&rules[j]) { // mc event add --ignore-existing looks for this sentence
				return fmt.Errorf("the rules %q and %q have the same target. An object key name filtering rule defined with overlapping prefixes, "+
					"overlapping suffixes, or overlapping combinations of prefixes and suffixes for the same event types", rules[j].ID, r.ID)
			}
		}
	}
	return nil
}

// Encode returns the stored form, which is "" for no rules.
func (rules Rules) Encode() string {
	if len(rules) == 0 {
		return ""
	}
	text, _ := json.Marshal(rules) // strings always encode
	return string(text)
}

// DecodeRules is the inverse of Encode.
func DecodeRules(text string) (rules Rules, err error) {
	if text != "" {
		if err = json.Unmarshal([]byte(text), &rules); err != nil {
			return nil, fmt.Errorf("the event rules can't be read, and have to be set again: %w", err)
		}
	}
	return rules, nil
}
