package stores

import (
	"math/rand/v2"
	"net/url"
	"slices"
	"strconv"
	"testing"

	"weed/internal/wire"
)

// pagesOf lists blobs as a volume server does, and counts the requests.
func pagesOf(blobs []wire.LiveNeedle, end int64, requests *int) func(string) (wire.NeedlePage, error) {
	return func(query string) (wire.NeedlePage, error) {
		*requests++
		params, err := url.ParseQuery(query)
		from, _ := strconv.ParseInt(params.Get("offset"), 10, 64) // the first page has none
		limit, _ := strconv.Atoi(params.Get("limit"))
		page := wire.NeedlePage{End: end}
		for _, b := range blobs {
			if b.Offset < from {
				continue
			}
			if len(page.Needles) == limit {
				page.Next = page.Needles[limit-1].Offset + logAlignment
				break
			}
			page.Needles = append(page.Needles, b)
		}
		return page, err
	}
}

func TestSampleHasTheFirstAndTheLastBlob(t *testing.T) {
	const first, last = "00000000000000aa", "00000000000000bb"
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		blobs, end := make([]wire.LiveNeedle, 2+random.IntN(1<<random.IntN(15))), int64(logAlignment)
		for i := range blobs {
			blobs[i] = wire.LiveNeedle{Offset: end, Pair: []string{"", "a client's own value"}[i%2]}
			end += logAlignment << random.IntN(20)
		}
		end += logAlignment * random.Int64N(1<<random.IntN(30)) // deleted blobs
		requests := 0
		if owners, err := sampleOwners(pagesOf(blobs, end, &requests)); owners != nil || err != nil {
			t.Fatalf("seed %d: plain blobs belong to %q, %v", seed, owners, err)
		}
		if requests > 35 {
			t.Errorf("seed %d: %d requests for %d blobs", seed, requests, len(blobs))
		}
		blobs[0].Pair, blobs[len(blobs)-1].Pair = first, last+wire.ObjectChunkSuffix
		if owners, err := sampleOwners(pagesOf(blobs, end, &requests)); !slices.Equal(owners, []string{first, last}) || err != nil {
			t.Fatalf("seed %d: %q, %v", seed, owners, err)
		}
	}
}

func TestChunksOfAnUnknownStoreCauseAWarning(t *testing.T) {
	f := begin(t)
	f.chunkOwners = []string{"old"}
	f.warns()
	f.chunkOwners = []string{"late", "lost", "old"}
	f.warns(wire.StoreUnknownChunks)
	if err := f.Forget("lost"); err != nil {
		t.Fatal(err)
	}
	f.warns(wire.StoreUnknownChunks)
	f.want("accepted", wire.StoreReport{ID: "late", Location: "/late", Server: "b:1"})
	f.warns(wire.StoreDifferent)
}
