package importer

import (
	"context"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/filer/objects"
	"weed/internal/wire"
)

func withUsable(bytes uint64) func(*Import) {
	return func(im *Import) { im.Usable = func(context.Context) (uint64, error) { return bytes, nil } }
}

// refusingPuts has the cluster refuse each content for which refusal returns an error.
func (w *world) refusingPuts(refusal func(waited time.Duration, key string) error) func(*Import) {
	return func(im *Import) {
		im.Target = func(ctx context.Context, call *objects.ImportCall, content io.Reader) (objects.ImportResult, error) {
			if err := refusal(time.Duration(w.waited.Load()), call.Version.Key); content != nil && err != nil {
				return objects.ImportResult{}, err
			}
			return w.target(ctx, call, content)
		}
	}
}

var (
	errSlowDown = &client.StatusError{Status: http.StatusServiceUnavailable, Kind: wire.RefusedSlowDown, Message: "slow down"}
	errNoSpace  = &client.StatusError{Status: http.StatusInsufficientStorage, Message: "no volume accepts the file"}
)

func newWorldOf30KiB(t *testing.T) *world {
	w := newWorld(t)
	w.disk.ChunkBytes = 1 << 20
	for _, key := range []string{"a", "b", "c"} {
		w.add(key, fakeVersion{content: strings.Repeat(key, 10<<10)})
	}
	return w
}

func TestImportWaitsWhileTheClusterFreesSpace(t *testing.T) {
	w := newWorldOf30KiB(t)
	w.want(Copy, "the import waits", w.refusingPuts(func(waited time.Duration, key string) error {
		switch {
		case key != "b" || waited > 10*time.Minute:
			return nil
		case waited%(2*time.Minute) < 30*time.Second: // between two encodings
			return errNoSpace
		}
		return errSlowDown
	}))
	w.wantSame()
}

func TestImportSaysWhatIsMissing(t *testing.T) {
	w := newWorldOf30KiB(t)
	_, _, err := w.run(Copy, "", withUsable(20<<10))
	if _, missing := w.here.Bucket(t.Context(), "photos"); err == nil || !strings.Contains(err.Error(), "so 10.0 KiB are missing") || missing == nil || w.contents > 0 {
		t.Fatalf("after %d contents: %v", w.contents, err)
	}

	// The estimate leaves it open, and the last object finds no space.
	_, report, err := w.run(Copy, "", withUsable(29<<10), func(im *Import) { im.Workers = 1 }, w.refusingPuts(func(_ time.Duration, key string) error {
		if key == "c" {
			return errNoSpace
		}
		return nil
	}))
	if err == nil || !strings.Contains(err.Error(), "full, and about 10.0 KiB are missing") || !strings.Contains(report, "may not fit") {
		t.Fatalf("%v\n%s", err, report)
	}

	// Only the rest needs space.
	w.want(Copy, "", withUsable(10<<10))
	w.wantSame()
}
