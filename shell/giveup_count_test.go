package shell

import (
	"slices"
	"testing"

	"weed/internal/wire"
)

// A check does not count the files of a volume that the masters still expect back.
func TestLostFilesAreCountedAfterTheirVolumeIsGone(t *testing.T) {
	lists := append(slices.Repeat([]string{`{"Volumes":{"Away":[{"id":7,"Members":["a:1"]}]}}`}, forgetTries/2), "{}")
	b := newPollBench(t, map[string][]string{wire.PathOverview: {"{}"}, wire.PathStores: {"{}"}, wire.PathDisks: {"{}"},
		"/dir/status": {"{}"}, "/vol/status": lists, "/vol/erasure": {"{}"}, "/vol/forget": {"{}"}})
	if err := b.Run(t.Context(), "disk.giveup -yes"); err != nil {
		t.Fatal(err)
	}
	b.master.set(func() { lists = b.master.script["/vol/status"] })
	if len(lists) > 1 {
		t.Error("the command has counted while the masters still listed the volume")
	}
}
