// Package trace names a request, so that it can be found in the logs of all servers that work on it.
package trace

import (
	"context"
	"math/rand/v2"
)

// Header is the field of requests and answers that has the id.
const Header = "X-Request-Id"

// New returns an id in the form of S3's. It is no secret.
func New() string {
	var id [16]byte
	for i, n := 0, rand.Uint64(); i < len(id); i, n = i+1, n>>4 {
		id[i] = "0123456789ABCDEF"[n&15]
	}
	return string(id[:])
}

// Valid reports whether a client's id can go into logs and header fields as it is.
func Valid(id []byte) bool {
	for _, c := range id {
		if c-'0' > 9 && (c|0x20)-'a' > 25 && c != '-' && c != '_' && c != '.' {
			return false
		}
	}
	return len(id) > 0 && len(id) <= 64
}

type key struct{}

// With returns a context whose calls to other servers carry an id.
func With(ctx context.Context, id string) context.Context { return context.WithValue(ctx, key{}, id) }

// Of returns the id of a context, "" if it has none.
func Of(ctx context.Context) string {
	id, _ := ctx.Value(key{}).(string)
	return id
}
