package shell

import (
	"strings"
	"testing"

	"weed/internal/wire"
)

func TestPromotionOfAllSaysWhatItHasDone(t *testing.T) {
	for promoted, want := range map[int64]string{0: "This site has no mirror to promote.\n", 2: "This site is the home of 2 buckets now.\n"} {
		var got strings.Builder
		c := siteRole{do: wire.SitePromote, order: wire.SiteOrder{All: true}}
		if c.write(&got, &wire.SiteResult{Count: promoted}); got.String() != want {
			t.Errorf("got %q, want %q", &got, want)
		}
	}
}
