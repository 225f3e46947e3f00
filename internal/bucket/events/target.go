package events

import (
	"encoding/json"
	"fmt"
	"path"
	"slices"
)

// Target is the value of a queue: where its events go.
type Target struct {
	Shown   string   `json:"shown"`             // the URL without user, password and query
	Sealed  []byte   `json:"sealed"`            // the whole URL and the credentials
	Buckets []string `json:"buckets,omitempty"` // patterns of the buckets that may refer to the target; none for all
}

// Encode returns the stored form.
func (t *Target) Encode() []byte {
	text, _ := json.Marshal(t) // strings and bytes always encode
	return text
}

// DecodeTarget is the inverse of Encode.
func DecodeTarget(text []byte) (t Target, err error) {
	if err = json.Unmarshal(text, &t); err != nil {
		err = fmt.Errorf("the target is damaged: %w", err)
	}
	return t, err
}

// Admits reports whether a bucket may refer to the target.
func (t *Target) Admits(bucket string) bool {
	return len(t.Buckets) == 0 || slices.ContainsFunc(t.Buckets, func(pattern string) bool {
		ok, _ := path.Match(pattern, bucket) // a malformed pattern matches nothing
		return ok
	})
}
