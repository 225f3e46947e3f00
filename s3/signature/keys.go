package signature

import (
	"crypto/hmac"
	"crypto/sha256"
	"hash"
	"strings"
	"sync"
)

// sumBytes is the length of a signature of version 4.
const sumBytes = sha256.Size

// A signingKey signs for one access key, day and region.
type signingKey struct {
	secret string // that it was made from: a changed secret makes a new one
	key    [sumBytes]byte
	macs   sync.Pool // of hash.Hash, so that a signature does not set one up
}

func newSigningKey(secret, date, region, service string) *signingKey {
	k := &signingKey{secret: strings.Clone(secret)}
	sum := []byte("AWS4" + secret)
	for _, part := range []string{date, region, service, "aws4_request"} {
		h := hmac.New(sha256.New, sum)
		h.Write([]byte(part))
		sum = h.Sum(nil)
	}
	copy(k.key[:], sum)
	k.macs.New = func() any { return hmac.New(sha256.New, k.key[:]) }
	return k
}

// sign puts the signature of text into sum.
func (k *signingKey) sign(text []byte, sum *[sumBytes]byte) {
	mac := k.macs.Get().(hash.Hash)
	mac.Reset()
	mac.Write(text)
	mac.Sum(sum[:0])
	k.macs.Put(mac)
}

const (
	// maxCachedKeys bounds the cache. A client uses one key a day and region.
	maxCachedKeys = 4096
	// maxCachedKeyBytes bounds the texts of an entry, because a client may sign with a region of any length.
	maxCachedKeyBytes = 512
)

type cacheKey struct{ accessKey, date, region, service string }

// A keyCache keeps signing keys that have proved right: who knows no secret can't fill it.
type keyCache struct {
	mu   sync.RWMutex
	keys map[cacheKey]*signingKey
}

// find returns the signing key, and whether it is cached.
func (c *keyCache) find(id cacheKey, secret string) (key *signingKey, cached bool) {
	c.mu.RLock()
	k := c.keys[id]
	c.mu.RUnlock()
	if k != nil && k.secret == secret {
		return k, true
	}
	return newSigningKey(secret, id.date, id.region, id.service), false
}

func (c *keyCache) keep(id cacheKey, k *signingKey) {
	if len(id.accessKey)+len(id.region)+len(k.secret) > maxCachedKeyBytes {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.keys == nil || len(c.keys) >= maxCachedKeys {
		c.keys = make(map[cacheKey]*signingKey)
	}
	c.keys[cacheKey{strings.Clone(id.accessKey), strings.Clone(id.date), strings.Clone(id.region), id.service}] = k
}
