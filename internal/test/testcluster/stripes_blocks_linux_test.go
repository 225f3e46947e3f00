//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net/http"
	"testing"

	"weed/client"
	"weed/internal/test/testcluster"
)

// The gateway is new. The master, the volume servers and the tools are of 0.7.0, which knows neither the checksums of blocks nor batches of deletes.
func TestOlderServersKeepTheChecksumsOfBlocks(t *testing.T) {
	t.Parallel()
	old := testcluster.Place{Wrap: released(t, "0.7.0")}
	s := startCheckedStoreWith(t, old.Wrap)
	fragments := s.putStriped("new")
	holder, _ := s.holder(fragments[0])
	holder.Kill()
	if a := s.await(http.MethodGet, "/new", "", "Range: bytes=70000-79999"); string(a.Body) != noiseFor("new", stripeBytes)[70_000:80_000] {
		t.Errorf("the range has %d other bytes", len(a.Body))
	}
	testcluster.WaitFor(t, "the fragment is rebuilt with its checksums", func() error {
		set, err := s.client.Columns().Relocate(t.Context(), fragments[0].FID.Volume)
		if err != nil {
			return err
		}
		body, texts, err := s.client.Columns().OpenWithPairs(t.Context(), set, fragments[0].FID, client.FragmentOptions{})
		if err != nil {
			return err
		}
		if h, failure := texts.Parse(fragments[0].FID.Key); failure != nil || !h.Verifies(h.Around(0, 1)) {
			err = fmt.Errorf("its pairs are %+v", texts)
		}
		return errors.Join(err, body.Close())
	})
	s.wantStriped("new")
	saved, master := t.TempDir(), "-master="+s.m.at.Addr
	s.wantTool(old, 0, "", "backup", "-all", "-to="+saved, master)
	s.await(http.MethodDelete, "/new", "")
	s.awaitDeleted(fragments)
	s.wantTool(old, 0, "1 restored", "restore", "-from="+saved, "-bucket="+objectBucket[1:], "-object=new", master)
	s.wantStriped("new")
}
