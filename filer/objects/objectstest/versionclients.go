package objectstest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/test/seeded"
)

// VersionEvent is a request for the versions of one key. Each version has a unique name. Names of markers begin with "m".
type VersionEvent struct {
	What    string // put, create (If-None-Match), hide, remove, head, list
	Name    string
	Found   string // by head and list: names, newest first, with spaces between
	Refused bool   // its condition did not hold
	Unknown bool   // it may take effect at any later time, or never
}

// versionChain is the model. Its state is the names of the versions, newest first, with spaces between.
var versionChain = porcupine.Model{
	Init: func() any { return "" },
	Step: func(from, input, _ any) (bool, any) {
		s, e := from.(string), input.(VersionEvent)
		names, current := strings.Fields(s), ""
		if len(names) > 0 && names[0][0] != 'm' {
			current = names[0]
		}
		switch {
		case e.What == "list":
			return e.Found == s, s
		case e.What == "head":
			return e.Found == current, s
		case e.What == "remove":
			return true, strings.Join(slices.DeleteFunc(names, func(name string) bool { return name == e.Name }), " ")
		case e.What == "create" && current != "":
			return e.Refused || e.Unknown, s
		}
		return !e.Refused, strings.TrimSpace(e.Name + " " + s)
	},
}

// VersionClients has clients add, hide, delete and list the versions of one key at the same time, and wants their history to be linearizable.
// A version carries its name as its owner. VersionClients creates the bucket of End, and leaves it empty.
// at returns the buckets that a client talks to now; client -1 must get sound ones.
func VersionClients(t *testing.T, clients, steps int, at func(client int) *objects.Buckets) {
	t.Helper()
	ctx, seed, begun := context.Background(), seeded.Seed(), time.Now()
	if _, err := at(-1).Create(ctx, bucket, objects.Bucket{Versioning: objects.Enabled}); err != nil {
		t.Fatal(err)
	}
	var mu sync.Mutex
	var ops []porcupine.Operation
	var group sync.WaitGroup
	unknowns := 0
	for i := range clients {
		c := &versionClient{r: rand.New(rand.NewPCG(seed, uint64(i)))}
		group.Go(func() {
			for step := 0; step < steps; step++ {
				op := porcupine.Operation{ClientId: i, Call: int64(time.Since(begun))}
				e, err := c.once(at(i), fmt.Sprintf("%d.%d", i, step))
				op.Input, op.Return = e, int64(time.Since(begun))
				mu.Lock()
				switch {
				case err != nil && !isUnknown(err) && !errors.Is(err, store.ErrClaimLost):
					t.Errorf("%v: %v", e, err)
				case err == nil:
					ops = append(ops, op)
				case e.What != "head" && e.What != "list":
					op.Return, unknowns = math.MaxInt64, unknowns+1
					ops = append(ops, op)
				}
				if unknowns >= maximum/2 {
					step = steps
				}
				mu.Unlock()
			}
		})
	}
	group.Wait()
	v, last := at(-1).Versions(), porcupine.Operation{ClientId: clients, Call: int64(time.Since(begun))}
	page, err := v.List(ctx, bucket, objects.VersionOptions{Limit: 1000})
	last.Input, last.Return = VersionEvent{What: "list", Found: namesOf(page.Versions)}, int64(time.Since(begun))
	if err := CheckVersions(append(ops, last)); err != nil {
		t.Errorf("seed %d: %v", seed, err)
	}
	for i := 0; i < len(page.Versions) && err == nil; i++ {
		one := &page.Versions[i]
		if _, body, failure := v.Get(ctx, bucket, one.Key, one.VersionID, func(o *objects.Object) (int64, int64, error) { return 0, o.Size, nil }); failure == nil {
			err = body.Close()
		} else if !one.DeleteMarker {
			t.Errorf("%s is lost: %v", one.Owner, failure)
		}
		if err == nil {
			_, err = v.Delete(ctx, bucket, one.Key, objects.DeleteOptions{VersionID: one.VersionID})
		}
	}
	if err != nil {
		t.Error(err)
	}
}

// CheckVersions returns an error unless a history of VersionEvents is linearizable. The history must end with a listing, and may remove only
// versions that a listing has shown. A request with an unknown outcome returns at math.MaxInt64.
func CheckVersions(ops []porcupine.Operation) error {
	ops = resolve(ops)
	if result := porcupine.CheckOperationsTimeout(versionChain, ops, time.Minute); result != porcupine.Ok {
		return fmt.Errorf("the history is %s:\n%v", result, ops)
	}
	return nil
}

func namesOf(versions []objects.Version) string {
	names := make([]string, len(versions))
	for i := range versions {
		names[i] = versions[i].Owner
	}
	return strings.Join(names, " ")
}

// resolve saves the checker from trying every place for writes with unknown outcomes. Only a version that a listing has shown is ever deleted,
// and a listing ends the history. So a version that no listing shows was not written, and another one was written before it was first seen.
func resolve(ops []porcupine.Operation) (known []porcupine.Operation) {
	for _, op := range ops {
		if e := op.Input.(VersionEvent); e.Unknown && e.What != "remove" {
			for _, other := range ops {
				if slices.Contains(strings.Fields(other.Input.(VersionEvent).Found), e.Name) {
					op.Return = min(op.Return, other.Return)
				}
			}
			if op.Return == math.MaxInt64 {
				continue
			}
		}
		known = append(known, op)
	}
	return known
}

type versionClient struct {
	r     *rand.Rand
	seen  []objects.Version // in its last listing
	wrote bool              // in its last request
}

func (c *versionClient) once(b *objects.Buckets, name string) (e VersionEvent, err error) {
	ctx, v := context.Background(), b.Versions()
	e = VersionEvent{What: []string{"put", "create", "hide", "remove", "remove", "remove", "remove", "head", "list", "list"}[c.r.IntN(10)], Name: name}
	// The order of concurrent writes is open until a listing shows it. Without frequent listings the checker would try too many orders.
	if e.What == "remove" && len(c.seen) == 0 || c.wrote {
		e.What = "list"
	}
	c.wrote = e.What == "put" || e.What == "create" || e.What == "hide"
	switch e.What {
	case "put", "create":
		_, err = b.Put(ctx, bucket, &objects.Object{Key: "k", Owner: name}, strings.NewReader(name), -1, objects.PutOptions{Check: func(now *objects.Object) error {
			if e.What == "create" && now != nil {
				return errCondition
			}
			return nil
		}})
	case "hide":
		e.Name = "m" + name
		_, err = v.Delete(ctx, bucket, "k", objects.DeleteOptions{MarkMissing: true, Owner: e.Name})
	case "remove": // the races are at the top
		i := c.r.IntN(min(len(c.seen), 2))
		e.Name = c.seen[i].Owner
		_, err = v.Delete(ctx, bucket, "k", objects.DeleteOptions{VersionID: c.seen[i].VersionID})
		c.seen = slices.Delete(c.seen, i, i+1)
	case "head":
		var o *objects.Object
		if o, err = b.Head(ctx, bucket, "k"); err == nil {
			e.Found = o.Owner
		} else if errors.Is(err, objects.ErrNoKey) {
			err = nil
		}
	default:
		var page objects.VersionPage
		page, err = v.List(ctx, bucket, objects.VersionOptions{Limit: 1000})
		e.Found, c.seen = namesOf(page.Versions), page.Versions
	}
	if e.Refused = errors.Is(err, errCondition); e.Refused {
		err = nil
	}
	e.Unknown = err != nil
	return e, err
}
