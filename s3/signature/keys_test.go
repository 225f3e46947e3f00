package signature

import (
	"strings"
	"testing"
)

func TestLongRegionsAreNotCached(t *testing.T) {
	var cache keyCache
	for region, want := range map[string]bool{"eu-west-1": true, strings.Repeat("r", 8000): false} {
		id := cacheKey{"KEY", "20300101", region, "s3"}
		key, _ := cache.find(id, "secret")
		cache.keep(id, key)
		if _, cached := cache.find(id, "secret"); cached != want {
			t.Errorf("%.20s is cached: %v", region, cached)
		}
	}
}
