// Package lifecycle has the lifecycle rules of an S3 bucket, and says when a rule removes what. It reads no store and no clock.
package lifecycle

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Day is the length of a day in rules, unless a test shortens it.
const Day = 24 * time.Hour

// maxDays keeps a period within what a time.Duration holds.
const maxDays = 100_000

// Config is the lifecycle configuration of a bucket. It keeps the form in which it was written, because Terraform compares that.
type Config struct {
	Rules []Rule `json:"rules"`
	// TransitionMinimum is the header x-amz-transition-default-minimum-object-size. It is only read back.
	TransitionMinimum string `json:"transitionMinimum,omitempty"`
}

// Rule is one rule. A zero field is an action that the rule does not have.
type Rule struct {
	ID      string `json:"id"`
	Enabled bool   `json:"enabled,omitempty"`
	Filter  Filter `json:"filter"`

	Days           int       `json:"days,omitempty"`           // the age at which a current object expires
	Date           time.Time `json:"date,omitzero"`            // the day on which current objects expire
	ExpiredMarkers *bool     `json:"expiredMarkers,omitempty"` // remove delete markers that hide nothing
	NoncurrentDays int       `json:"noncurrentDays,omitempty"`
	KeepNoncurrent int       `json:"keepNoncurrent,omitempty"` // so many of the newest noncurrent versions stay
	UploadDays     int       `json:"uploadDays,omitempty"`
}

// Form is the XML element that holds the conditions of a filter.
type Form string

// The forms.
const (
	InRule   Form = "" // the early form, which has only a prefix
	InFilter Form = "filter"
	InAnd    Form = "and"
)

// Filter selects the objects of a rule. All its conditions must hold.
type Filter struct {
	Form    Form    `json:"form,omitempty"`
	Prefix  *string `json:"prefix,omitempty"`
	Tags    []Tag   `json:"tags,omitempty"`
	Larger  *int64  `json:"larger,omitempty"`
	Smaller *int64  `json:"smaller,omitempty"`
}

// Tag is a tag that an object must have.
type Tag struct {
	Key   string `json:"key"`
	Value string `json:"value"`
}

// Object is what filters look at.
type Object struct {
	Key  string
	Size int64
	Tags map[string]string
}

// Encode returns the configuration as it is stored.
func (c *Config) Encode() string {
	text, _ := json.Marshal(c) // dates were checked when they were read
	return string(text)
}

// Decode is the inverse of Encode. It refuses unknown fields: a rule without one of its conditions would remove too much.
func Decode(text string) (*Config, error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	var c Config
	if err := d.Decode(&c); err != nil {
		return nil, fmt.Errorf("the lifecycle rules can't be read: %w", err)
	}
	return &c, nil
}

func (f *Filter) prefix() string {
	if f.Prefix == nil {
		return ""
	}
	return *f.Prefix
}

// OnlyPrefix reports whether the filter looks at nothing but the key.
func (f *Filter) OnlyPrefix() bool { return len(f.Tags) == 0 && f.Larger == nil && f.Smaller == nil }

func (f *Filter) matches(o *Object) bool {
	for _, tag := range f.Tags {
		if value, found := o.Tags[tag.Key]; !found || value != tag.Value {
			return false
		}
	}
	return strings.HasPrefix(o.Key, f.prefix()) && (f.Larger == nil || o.Size > *f.Larger) && (f.Smaller == nil || o.Size < *f.Smaller)
}

// Schedule applies rules with one length of a day.
type Schedule struct {
	rules []Rule // the enabled ones
	day   time.Duration
}

// Schedule returns the schedule of the enabled rules.
func (c *Config) Schedule(day time.Duration) Schedule {
	return Schedule{slices.DeleteFunc(slices.Clone(c.Rules), func(r Rule) bool { return !r.Enabled }), day}
}

// Due says when a rule removes something. The zero value means never.
type Due struct {
	At   time.Time
	Rule string
}

// By reports whether the time has come.
func (d Due) By(now time.Time) bool { return !d.At.IsZero() && !d.At.After(now) }

// first returns the earliest of the times that the matching rules give. A zero time is none.
func (s Schedule) first(o *Object, when func(*Rule) time.Time) (due Due) {
	for i := range s.rules {
		if r := &s.rules[i]; r.Filter.matches(o) {
			if at := when(r); !at.IsZero() && (due.At.IsZero() || at.Before(due.At)) {
				due = Due{at, r.ID}
			}
		}
	}
	return due
}

// after adds days to a time, and rounds up to the next midnight in UTC, as AWS does. It returns the zero time for no days.
func (s Schedule) after(t time.Time, days int) time.Time {
	if days == 0 {
		return time.Time{}
	}
	return t.Add(time.Duration(min(days, maxDays)) * s.day).Truncate(s.day).Add(s.day)
}

func (s Schedule) expiry(r *Rule, written time.Time) time.Time {
	if r.Days == 0 {
		return r.Date
	}
	return s.after(written, r.Days)
}

// Current says when a current object expires.
func (s Schedule) Current(o *Object, written time.Time) Due {
	return s.first(o, func(r *Rule) time.Time { return s.expiry(r, written) })
}

// Noncurrent says when a version is removed that was replaced at a time, and that has so many newer noncurrent versions.
func (s Schedule) Noncurrent(o *Object, replaced time.Time, newer int) Due {
	return s.first(o, func(r *Rule) time.Time {
		switch {
		case newer < r.KeepNoncurrent:
			return time.Time{}
		case r.NoncurrentDays == 0 && r.KeepNoncurrent > 0:
			return replaced
		}
		return s.after(replaced, r.NoncurrentDays)
	})
}

// Marker says when a delete marker is removed that is the only version of its key.
func (s Schedule) Marker(key string, written time.Time) Due {
	return s.first(&Object{Key: key}, func(r *Rule) time.Time {
		if r.ExpiredMarkers != nil && *r.ExpiredMarkers {
			return written
		}
		return s.expiry(r, written)
	})
}

// Upload says when an unfinished multipart upload is aborted.
func (s Schedule) Upload(key string, begun time.Time) Due {
	return s.first(&Object{Key: key}, func(r *Rule) time.Time { return s.after(begun, r.UploadDays) })
}

// UsesTags reports whether any rule looks at tags.
func (s Schedule) UsesTags() bool {
	return slices.ContainsFunc(s.rules, func(r Rule) bool { return len(r.Filter.Tags) > 0 })
}

// AbortsUploads reports whether any rule is about uploads.
func (s Schedule) AbortsUploads() bool {
	return slices.ContainsFunc(s.rules, func(r Rule) bool { return r.UploadDays > 0 })
}

// Prefixes returns the prefixes of the keys whose versions a rule may remove. They are in order, and none begins with another.
func (s Schedule) Prefixes() (list []string) {
	var all []string
	for i := range s.rules {
		if r := &s.rules[i]; r.Days+r.NoncurrentDays+r.KeepNoncurrent > 0 || !r.Date.IsZero() || r.ExpiredMarkers != nil {
			all = append(all, r.Filter.prefix())
		}
	}
	slices.Sort(all)
	for _, prefix := range all {
		if len(list) == 0 || !strings.HasPrefix(prefix, list[len(list)-1]) {
			list = append(list, prefix)
		}
	}
	return list
}
