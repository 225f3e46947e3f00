package keyring

import (
	"strings"
	"sync"
)

const (
	// maxCachedBytes bounds the memory of a sessionCache. It has space for some 10,000 sessions with a short policy.
	maxCachedBytes = 32 << 20
	// cacheEntryBytes is the slot in the map, the secret and its hash.
	cacheEntryBytes = 512
)

// A sessionCache saves opening a token for each request. It belongs to one revision of the records, so no change can leave it stale.
type sessionCache struct {
	mu    sync.RWMutex
	byKey map[[2]string]credential
	bytes int
}

func (s *sessionCache) find(accessKey, token string) (credential, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	c, found := s.byKey[[2]string{accessKey, token}]
	return c, found
}

// keep adds a session. heldBytes is the memory that only its identity holds.
func (s *sessionCache) keep(accessKey, token string, c credential, heldBytes int) {
	heldBytes += cacheEntryBytes + len(token)*5/4
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.bytes += heldBytes; s.byKey == nil || s.bytes > maxCachedBytes {
		s.byKey, s.bytes = map[[2]string]credential{}, heldBytes
	}
	s.byKey[[2]string{strings.Clone(accessKey), strings.Clone(token)}] = c
}
