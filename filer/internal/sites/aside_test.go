package sites

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/meta/paused"
	"weed/internal/wire"
)

func TestWhatWasNeverSentIsDiscardedOnlyByItsOwnOrder(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	must(a.put("unsent", "only here", objects.Object{}))
	b.order(wire.SiteOrder{Do: wire.SitePromote, Bucket: photos, Force: true})
	a.work()
	b.work()
	a.order(wire.SiteOrder{Do: wire.SiteDiscard, Bucket: photos, Since: time.Now().Add(time.Hour)})
	a.Now = func() time.Time { return time.Now().AddDate(1, 0, 0) }
	if must(0, a.sweep(ctx)); !slices.Equal(a.unsent(), []string{"unsent"}) {
		t.Errorf("%q are left", a.unsent())
	}
}

func TestPausedMirrorDiscardsNothing(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	must(a.all.Delete(ctx, photos, "old", nil))
	a.work()
	must(b.Store.SetSetting(ctx, paused.Setting, 0, []byte("restored")))
	b.Now = func() time.Time { return time.Now().AddDate(1, 0, 0) }
	if must(0, b.sweep(ctx)); len(b.aside()) != 1 {
		t.Errorf("%d versions are set aside", len(b.aside()))
	}
}

func TestMirrorKeepsAVersionUntilItHasTheNewerOne(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{Versioning: objects.Enabled})
	first := a.versions()[0].VersionID
	must(a.put("old", "does not fit into the mirror", objects.Object{}))
	must(a.all.Versions().Delete(ctx, photos, "old", objects.DeleteOptions{VersionID: first}))
	b.refusal = errors.New("no space")
	a.work()
	if _, got := b.content(photos, "old", ""); got != "from before the link" {
		t.Errorf("the mirror has %q", got)
	}
}

func TestLoadedRowReplacesNoContentThatIsSetAside(t *testing.T) {
	a, b := mirrored(t, objects.Bucket{})
	for _, content := range []string{"second", "third"} {
		must(a.put("old", content, objects.Object{}))
		a.work()
	}
	b.order(wire.SiteOrder{Do: wire.SiteUnlink, Bucket: photos})
	before := b.aside()
	row := must(must(b.Store.Buckets()).Row(ctx, photos, store.Aside, store.Name{Key: "old", ID: before[1].ID}))
	row.ID = before[0].ID
	if err := b.all.LoadRow(ctx, photos, store.Aside, &row); !strings.Contains(fmt.Sprint(err), "does not fit") || b.aside()[0].ETag != before[0].ETag {
		t.Errorf("the version was replaced: %v", err)
	}
}
