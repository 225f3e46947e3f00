package rules

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"weed/filer/internal/chunks"
	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/text/plaintext"
)

const (
	rulesEvery   = 2 * time.Second // polling interval
	maxConfBytes = 1 << 20
	maxRules     = 1000
)

// Rule says where files below a prefix are stored, unless a request says otherwise.
type Rule struct {
	Prefix      string `json:"prefix"`
	Collection  string `json:"collection"`
	Replication string `json:"replication"`
	TTL         string `json:"ttl"`
}

// Set is one version of all rules.
type Set struct {
	Version store.Version `json:"version"`
	Rules   []Rule        `json:"rules"`
	// Warnings are set only in responses. A request may send them back.
	Warnings []string `json:"warnings,omitempty"`
}

// Of returns the rule with the longest prefix that matches a path, or the zero rule if there is none.
func (r *Set) Of(path store.Path) (best Rule) {
	for _, one := range r.Rules {
		if len(one.Prefix) >= len(best.Prefix) && strings.HasPrefix(string(path), one.Prefix) {
			best = one
		}
	}
	return best
}

func (r *Set) check() error {
	if len(r.Rules) > maxRules {
		return fmt.Errorf("%w: more than %d rules", tree.ErrParameter, maxRules)
	}
	seen := make(map[string]bool)
	for _, one := range r.Rules {
		if !strings.HasPrefix(one.Prefix, "/") || seen[one.Prefix] {
			return fmt.Errorf("%w: prefix %.100q: each prefix must begin with a slash and be unique", tree.ErrParameter, one.Prefix)
		}
		seen[one.Prefix] = true
		if err := blob.CheckCollection(one.Collection); err != nil {
			return err
		}
		if _, err := blob.ParsePlacement(one.Replication); err != nil {
			return err
		}
		if _, err := blob.ParseTTL(one.TTL); err != nil {
			return err
		}
	}
	return nil
}

func parseRules(body io.Reader) (*Set, error) {
	text, err := io.ReadAll(io.LimitReader(body, maxConfBytes+1))
	if err != nil {
		return nil, fmt.Errorf("%w: %w", chunks.ErrSource, err)
	}
	const usage = `send {"version":n,"rules":[{"prefix":"/a/","collection":"","replication":"","ttl":""}]}`
	if len(text) > maxConfBytes {
		return nil, fmt.Errorf("%w: more than %d bytes: %s", tree.ErrBody, maxConfBytes, usage)
	}
	if text = plaintext.Decode(text); !json.Valid(text) {
		return nil, fmt.Errorf("%w: %s", tree.ErrBody, usage)
	}
	var wanted Set
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.DisallowUnknownFields() // such a setting would have no effect
	if err := decoder.Decode(&wanted); err != nil {
		return nil, fmt.Errorf("%w: %.200v: %s", tree.ErrBody, err, usage)
	}
	if wanted.Rules == nil {
		wanted.Rules = []Rule{}
	}
	return &wanted, wanted.check()
}
