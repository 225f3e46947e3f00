package xmlbody

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"time"

	"weed/internal/bucket/lifecycle"
	"weed/s3/s3err"
)

// Limits of a lifecycle configuration.
const (
	MaxLifecycleBytes = 256 << 10
	maxRules          = 1000
	maxRuleID         = 255
	maxKeptVersions   = 100
)

// ReadLifecycle reads LifecycleConfiguration. An error names the rule.
func ReadLifecycle(r io.Reader) (*lifecycle.Config, error) {
	root, err := decode(r, &document{root: "LifecycleConfiguration", maxBytes: MaxLifecycleBytes})
	if err != nil {
		return nil, err
	}
	var c lifecycle.Config
	ids := map[string]bool{}
	err = root.each(fields{"Rule": func(e *element) error {
		rule, err := readLifecycleRule(e)
		if err == nil && ids[rule.ID] {
			err = badRule("an earlier rule has the same ID")
		}
		if ids[rule.ID] = rule.ID != ""; err != nil {
			return inRule(err, len(c.Rules)+1, rule.ID)
		}
		c.Rules = append(c.Rules, rule)
		return nil
	}}, "Rule")
	if err == nil && (len(c.Rules) == 0 || len(c.Rules) > maxRules) {
		err = s3err.MalformedXML.For("LifecycleConfiguration holds 1 to %d Rule elements", maxRules)
	}
	for i, n := 0, 1; i < len(c.Rules); i++ { // S3 gives a rule an ID if it has none
		for rule := &c.Rules[i]; rule.ID == ""; n++ {
			if id := "rule-" + strconv.Itoa(n); !ids[id] {
				rule.ID = id
			}
		}
	}
	return &c, err
}

func badRule(format string, args ...any) error { return s3err.InvalidArgument.Because(format, args...) }

// inRule adds the place to an error.
func inRule(err error, number int, id string) error {
	place := "Rule " + strconv.Itoa(number)
	if id != "" {
		place += fmt.Sprintf(" (%.80q)", id)
	}
	e := s3err.From(err)
	return &ruleError{e.Code.Because("%s: %s", place, e.Text()), e}
}

// A ruleError is the error of one lifecycle rule.
type ruleError struct {
	error // with the rule's place
	cause error
}

func (e *ruleError) Unwrap() error { return e.error }

// WithoutPlace is for a caller that numbers the rules itself.
func (e *ruleError) WithoutPlace() error { return e.cause }

func readLifecycleRule(e *element) (r lifecycle.Rule, err error) {
	if i := slices.IndexFunc(e.children, func(c element) bool { return c.name == "ID" }); i >= 0 {
		r.ID = e.children[i].text // for errors of elements that stand before it
	}
	var status string
	var plain lifecycle.Filter
	noTransitions := func(e *element) error {
		return s3err.NotImplemented.Because("%s is not implemented: this server has one storage class", e.name)
	}
	err = e.each(fields{
		"ID": exact(&r.ID), "Status": text(&status), "Prefix": conditions(&plain)["Prefix"],
		"Filter":     func(e *element) error { return readFilter(e, &r.Filter) },
		"Expiration": func(e *element) error { return readExpiration(e, &r) },
		"NoncurrentVersionExpiration": func(e *element) error {
			return e.some(fields{"NoncurrentDays": count(&r.NoncurrentDays, math.MaxInt32), "NewerNoncurrentVersions": count(&r.KeepNoncurrent, maxKeptVersions)})
		},
		"AbortIncompleteMultipartUpload": func(e *element) error {
			return e.some(fields{"DaysAfterInitiation": count(&r.UploadDays, math.MaxInt32)})
		},
		"Transition": noTransitions, "NoncurrentVersionTransition": noTransitions,
		"DelMarkerExpiration": notImplemented, "AllVersionsExpiration": notImplemented, // of MinIO
	}, "Transition", "NoncurrentVersionTransition")
	r.Enabled = status == "Enabled"
	switch {
	case err != nil:
		return r, err
	case !r.Enabled && status != "Disabled":
		return r, invalid("Status is Enabled or Disabled")
	case plain.Prefix != nil && r.Filter.Form != lifecycle.InRule:
		return r, invalid("a Rule has a Prefix or a Filter, not both")
	case plain.Prefix != nil:
		r.Filter = plain
	}
	return r, checkRule(&r)
}

func checkRule(r *lifecycle.Rule) error {
	f := &r.Filter
	switch {
	case len(r.ID) > maxRuleID:
		return badRule("an ID has at most %d bytes", maxRuleID)
	case r.Days == 0 && r.Date.IsZero() && r.ExpiredMarkers == nil && r.NoncurrentDays == 0 && r.KeepNoncurrent == 0 && r.UploadDays == 0:
		return s3err.InvalidRequest.Because("At least one action needs to be specified in a rule")
	case !f.OnlyPrefix() && r.UploadDays > 0:
		return s3err.InvalidRequest.Because("AbortIncompleteMultipartUpload cannot be specified with tags or an object size")
	case !f.OnlyPrefix() && r.ExpiredMarkers != nil && *r.ExpiredMarkers:
		return s3err.InvalidRequest.Because("ExpiredObjectDeleteMarker cannot be specified with tags or an object size")
	case f.Larger != nil && *f.Larger < 0, f.Smaller != nil && *f.Smaller < 1:
		return badRule("ObjectSizeGreaterThan is at least 0, and ObjectSizeLessThan at least 1")
	case f.Larger != nil && f.Smaller != nil && *f.Larger >= *f.Smaller:
		return badRule("ObjectSizeGreaterThan must be less than ObjectSizeLessThan")
	}
	tags := make([]Tag, len(f.Tags))
	for i, t := range f.Tags {
		tags[i] = Tag(t)
	}
	return CheckTags(tags, MaxObjectTags)
}

// some is each for an element that must not be empty.
func (e *element) some(known fields) error {
	if len(e.children) == 0 {
		return invalid(e.name + " is empty")
	}
	return e.each(known)
}

// count reads a number from 1 on.
func count(to *int, most int64) func(*element) error {
	return func(e *element) error {
		var n *int64
		if err := number(&n)(e); err != nil {
			return err
		}
		if *n < 1 || *n > most {
			return badRule("%s must be an integer between 1 and %d", e.name, most)
		}
		*to = int(*n)
		return nil
	}
}

func readExpiration(e *element, r *lifecycle.Rule) error {
	err := e.some(fields{"Days": count(&r.Days, math.MaxInt32), "Date": date(&r.Date), "ExpiredObjectAllVersions": onlyFalse,
		"ExpiredObjectDeleteMarker": func(e *element) error {
			on, err := strconv.ParseBool(e.trimmed())
			if r.ExpiredMarkers = &on; err != nil {
				return invalid(e.name + " is true or false")
			}
			return nil
		}})
	r.Date = r.Date.UTC()
	switch {
	case err != nil:
		return err
	case r.Days > 0 && !r.Date.IsZero(), r.ExpiredMarkers != nil && *r.ExpiredMarkers && (r.Days > 0 || !r.Date.IsZero()):
		return invalid("Expiration has only one of Days, Date and ExpiredObjectDeleteMarker")
	case !r.Date.Equal(r.Date.Truncate(24 * time.Hour)):
		return badRule("Date must be at midnight in UTC")
	}
	return nil
}

// conditions reads the conditions of a filter.
func conditions(f *lifecycle.Filter) fields {
	return fields{
		"Prefix": func(e *element) error {
			f.Prefix = new(string)
			return exact(f.Prefix)(e)
		},
		"Tag": func(e *element) error {
			var t lifecycle.Tag
			err := e.each(fields{"Key": exact(&t.Key), "Value": exact(&t.Value)})
			f.Tags = append(f.Tags, t)
			return err
		},
		"ObjectSizeGreaterThan": number(&f.Larger), "ObjectSizeLessThan": number(&f.Smaller),
	}
}

func readFilter(e *element, f *lifecycle.Filter) error {
	if len(e.children) > 1 {
		return invalid("a Filter has one condition: put several into And")
	}
	known := conditions(f)
	f.Form, known["And"] = lifecycle.InFilter, func(e *element) error {
		f.Form = lifecycle.InAnd
		return e.each(conditions(f), "Tag")
	}
	return e.each(known)
}

// AppendLifecycle appends a LifecycleConfiguration in the form in which it was read.
func AppendLifecycle(dst []byte, c *lifecycle.Config) []byte {
	w := root(dst, "LifecycleConfiguration")
	for i := range c.Rules {
		r, status := &c.Rules[i], "Disabled"
		if r.Enabled {
			status = "Enabled"
		}
		w.open("Rule")
		w.str("ID", r.ID)
		w.filter(&r.Filter)
		w.str("Status", status)
		w.group("Expiration", r.Days > 0 || !r.Date.IsZero() || r.ExpiredMarkers != nil, func() {
			if w.optionalNum("Days", int64(r.Days)); !r.Date.IsZero() {
				w.time("Date", r.Date)
			}
			if r.ExpiredMarkers != nil {
				w.str("ExpiredObjectDeleteMarker", strconv.FormatBool(*r.ExpiredMarkers))
			}
		})
		w.group("NoncurrentVersionExpiration", r.NoncurrentDays > 0 || r.KeepNoncurrent > 0, func() {
			w.optionalNum("NoncurrentDays", int64(r.NoncurrentDays))
			w.optionalNum("NewerNoncurrentVersions", int64(r.KeepNoncurrent))
		})
		w.group("AbortIncompleteMultipartUpload", r.UploadDays > 0, func() { w.num("DaysAfterInitiation", int64(r.UploadDays)) })
		w.close("Rule")
	}
	w.close("LifecycleConfiguration")
	return w.text
}

// group writes an element with children, if it is wanted.
func (w *writer) group(name string, wanted bool, children func()) {
	if wanted {
		w.open(name)
		children()
		w.close(name)
	}
}

func (w *writer) filter(f *lifecycle.Filter) {
	all := func() {
		if f.Prefix != nil {
			w.str("Prefix", *f.Prefix)
		}
		for _, t := range f.Tags {
			w.group("Tag", true, func() {
				w.str("Key", t.Key)
				w.str("Value", t.Value)
			})
		}
		if f.Larger != nil {
			w.num("ObjectSizeGreaterThan", *f.Larger)
		}
		if f.Smaller != nil {
			w.num("ObjectSizeLessThan", *f.Smaller)
		}
	}
	switch f.Form {
	case lifecycle.InRule:
		all()
	case lifecycle.InFilter:
		w.group("Filter", true, all)
	case lifecycle.InAnd:
		w.group("Filter", true, func() { w.group("And", true, all) })
	}
}
