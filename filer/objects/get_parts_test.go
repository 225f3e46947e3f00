package objects_test

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"

	"weed/filer/objects"
)

// putParts stores an object of many chunks. An unused part lies between any two of its parts.
func (x *fixture) putParts(key string, parts, chunksEach int) (content string) {
	id, err := x.Begin(ctx, "b", &objects.Object{Key: key})
	x.must(err)
	var refs []objects.PartRef
	for n := range parts {
		var part strings.Builder
		for i := range chunksEach {
			fmt.Fprintf(&part, "%04d", n*chunksEach+i)
		}
		x.part(key, id, 2*n+2, "no")
		refs = append(refs, objects.PartRef{Number: 2*n + 1, ETag: x.part(key, id, 2*n+1, part.String()).ETag})
		content += part.String()
	}
	_, err = x.Complete(ctx, "b", key, id, refs, objects.CompleteOptions{})
	x.must(err)
	return content
}

func (x *fixture) openWhole(key string) io.ReadCloser {
	_, body, err := x.Get(ctx, "b", key, func(o *objects.Object) (int64, int64, error) { return 0, o.Size, nil })
	x.must(err)
	return body
}

// replaceAndSweep takes the rows of an object's parts away.
func (x *fixture) replaceAndSweep(key string) {
	x.put(key, "new", objects.PutOptions{})
	for more := true; more; {
		swept, err := x.store.Sweep(ctx, 1000)
		x.must(err)
		more = swept.More
	}
}

func (x *fixture) wantRest(body io.ReadCloser, want string) {
	x.t.Helper()
	var got strings.Builder
	_, err := io.Copy(&got, body)
	if err = errors.Join(err, body.Close(), body.Close()); err != nil || got.String() != want {
		x.t.Fatalf("%d of %d bytes: %v", got.Len(), len(want), err)
	}
}

func TestRangesAcrossWindows(t *testing.T) {
	x := start(t)
	for _, c := range []struct{ parts, chunksEach int }{{2, 300}, {300, 2}} {
		content := x.putParts("k", c.parts, c.chunksEach)
		edges := []int64{0, 1, 1023, 1024, 1025, 1200, 1203, 2048, 2399, 2400}
		for i, from := range edges {
			for _, to := range edges[i:] {
				if x.read("k", from, to-from) != content[from:to] {
					t.Errorf("%+v: the bytes from %d to %d are wrong", c, from, to)
				}
			}
		}
	}
}

func TestPausedReadersOfAnObjectShareItsList(t *testing.T) {
	x := start(t)
	content := x.putParts("k", 28, 80)
	paused := []io.ReadCloser{x.openWhole("k")}
	one := x.ListedBytes()
	for range 900 {
		paused = append(paused, x.openWhole("k"))
	}
	if all := x.ListedBytes(); all != one || one == 0 {
		t.Errorf("one reader holds %d bytes, and all hold %d", one, all)
	}
	x.replaceAndSweep("k")
	for _, body := range paused {
		x.wantRest(body, content)
	}
	if left := x.ListedBytes(); left != 0 {
		t.Errorf("%d bytes are still counted", left)
	}
}

func TestPausedReadersOfManyObjectsRefuseNobody(t *testing.T) {
	const limit = 50_000 // two lists
	x := start(t)
	x.LimitLists(limit)
	var paused []io.ReadCloser
	var content string
	for i := range 6 {
		content = x.putParts(fmt.Sprint(i), 4, 100)
		if paused = append(paused, x.openWhole(fmt.Sprint(i))); x.ListedBytes() > limit {
			t.Errorf("the lists hold %d bytes", x.ListedBytes())
		}
	}
	x.replaceAndSweep("0")
	x.replaceAndSweep("5")
	if _, err := io.ReadAll(paused[0]); !errors.Is(err, objects.ErrGone) {
		t.Errorf("a read without a list and without rows ends with %v", err)
	}
	for _, body := range paused[1:] {
		x.wantRest(body, content)
	}
}
