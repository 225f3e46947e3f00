package forward

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"weed/filer/store"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/raw"
	"weed/internal/test/seeded"
)

var update = flag.Bool("update", false, "add new fields and operations to testdata/fields.txt")

func (*operation[A, R]) types() (args, result reflect.Type) {
	return reflect.TypeFor[A](), reflect.TypeFor[R]()
}

// TestFieldNumbers pins the number and the type of every field, and whether release 0.3.0 gets it. Lines may only be added.
func TestFieldNumbers(t *testing.T) {
	lines := map[string]bool{}
	var visit func(reflect.Type)
	visit = func(of reflect.Type) {
		switch {
		case of.Kind() == reflect.Slice, of.Kind() == reflect.Map:
			visit(of.Elem())
		case shapeOf(of) == record:
			for i := range of.NumField() {
				f := of.Field(i)
				lines[strings.TrimSpace(fmt.Sprintf("%s %02d %s %s %s", of, i+1, f.Name, f.Type, f.Tag.Get("codec")))] = true
				visit(f.Type)
			}
		default:
			appendValue(nil, reflect.Zero(of)) // panics on a type without a shape
		}
	}
	visit(reflect.TypeFor[Status]())
	visit(reflect.TypeFor[reply[none]]())
	for id, o := range operations {
		if o != nil {
			args, result := o.(interface{ types() (_, _ reflect.Type) }).types()
			lines[fmt.Sprintf("operation %03d %s %s", id, args, result)] = true
			visit(args)
			visit(result)
		}
	}
	const file = "testdata/fields.txt"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	added, pinned := maps.Clone(lines), map[string]bool{}
	for line := range strings.Lines(string(text)) {
		if line = strings.TrimSpace(line); !lines[line] {
			t.Fatalf("this has changed, which splits a cluster: %s", line)
		}
		delete(added, line)
		pinned[strings.Fields(line)[0]] = true
	}
	for line := range added {
		if of := strings.Fields(line)[0]; of != "operation" && pinned[of] && !strings.HasSuffix(line, " -") {
			t.Fatalf("a new field needs the tag `codec:\"-\"`: %s", line)
		}
	}
	if *update {
		err = os.WriteFile(file, []byte(strings.Join(slices.Sorted(maps.Keys(lines)), "\n")+"\n"), 0o644)
	} else if len(added) > 0 {
		err = fmt.Errorf("run go test -update for %q", slices.Sorted(maps.Keys(added)))
	}
	if err != nil {
		t.Error(err)
	}
}

func TestNumberedBytes(t *testing.T) {
	got := fmt.Sprintf("%x", encode(numbered, &changeArgs{Bucket: "b", Change: store.Change{Quota: store.Usage{Bytes: -2}, Frees: true,
		Edits: []store.Edit{{Set: store.History, Name: store.Name{Key: "k"}, Was: 300, Body: []byte{}}}}}))
	if want := "050162" + "0a" + "0706" + "0402" + "0a05016b00" + "0cac02" + "1900" + "00" + "1e080300" + "2001" + "00" + "00"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func roundTrip[T any](t *rapid.T, value T) {
	var back T
	if err := decode(numbered, encode(numbered, &value), &back, refuse); err != nil || !reflect.DeepEqual(value, back) {
		t.Fatalf("%#v came back as %#v, %v", value, back, err)
	}
}

func TestNumberedRoundTrip(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		roundTrip(t, rapid.Make[changeArgs]().Draw(t, "change"))
		roundTrip(t, rapid.Make[reply[[]store.Page]]().Draw(t, "pages"))
		roundTrip(t, rapid.Make[raw.Request]().Draw(t, "raw"))
		roundTrip(t, fence.Ledger{Settings: map[string][]byte{"": nil, "a": {}}, Reservations: []fence.Reservation{{Used: []int{0, -1},
			Claim: store.Claim{Until: time.Unix(0, rapid.Int64().Draw(t, "time")).UTC()}}}})
	})
}

// laterArgs is rowArgs as a later release may have it.
type laterArgs struct {
	Bucket string
	Set    store.Set
	Name   store.Name
	Added  []store.Page `codec:"-"`
}

func TestFieldOfALaterRelease(t *testing.T) {
	now := rowArgs{Bucket: "b", Set: store.Objects}
	later := laterArgs{Bucket: "b", Set: store.Objects}
	for v := range latestVersion + 1 {
		if !bytes.Equal(encode(v, &later), encode(v, &now)) {
			t.Errorf("version %d sends a field that is not set", v)
		}
	}
	later.Added = []store.Page{{Rows: []store.Row{{Version: 1, Head: []byte("h")}}, Prefixes: []string{"p"}}}
	var back rowArgs
	if err := decode(numbered, encode(numbered, &later), &back, skip); err != nil || back != now {
		t.Errorf("as a result: %+v, %v", back, err)
	}

	g, laterRow := newGroup(t), operation[laterArgs, store.Row]{id: opRow.id}
	if _, err := laterRow.call(t.Context(), g.client(t), later); fmt.Sprint(err) != "the group does not know field 4 of forward.rowArgs: upgrade its members first" {
		t.Errorf("as an argument: %v", err)
	}
	g[0].old.Store(true)
	if _, err := laterRow.call(t.Context(), g.client(t), later); fmt.Sprint(err) != "the group does not know laterArgs.Added: upgrade its members first" {
		t.Errorf("as an argument for 0.3.0: %v", err)
	}
}

// asOld makes the two ends of a connection take each other for release 0.3.0. It clears the abilities of each status, and like that
// release it ends the connection at a frame of a later version.
func asOld(far net.Conn, running *sync.WaitGroup) net.Conn {
	ours, near := net.Pipe()
	pass := func(to, from net.Conn, greeting int64) {
		defer to.Close()
		defer from.Close()
		_, err := io.CopyN(to, from, greeting)
		for header := make([]byte, headerBytes); err == nil; {
			if _, err = io.ReadFull(from, header); err != nil || header[4] > frameStatus {
				return
			}
			if header[4] == frameStatus {
				clear(header[5:])
			}
			if _, err = to.Write(header); err == nil {
				_, err = io.CopyN(to, from, int64(binary.BigEndian.Uint32(header)))
			}
		}
	}
	running.Go(func() { pass(far, near, 1) })
	running.Go(func() { pass(near, far, 0) })
	return ours
}

type noMembers struct{}

func (noMembers) Outdated(context.Context, format.Number) ([]string, error) { return nil, nil }

func TestOldClientBlocksTheUpgradeAndIsLockedOutAfterIt(t *testing.T) {
	g := newGroup(t)
	current := g.client(t)
	if err := format.Check(t.Context(), current, format.Latest); err != nil || current.current.Load().link.version() != latestVersion {
		t.Fatalf("among equals: %v", err)
	}
	g[0].old.Store(true)
	old := g.client(t)
	if err := old.Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	for end := time.Now().Add(time.Minute); format.Check(t.Context(), current, format.Latest) == nil && time.Now().Before(end); {
		runtime.Gosched() // the member has not heard the client's status yet
	}
	if err := format.Raise(t.Context(), current, current); !errors.Is(err, format.ErrInUse) || !strings.Contains(err.Error(), "a filer or gateway") {
		t.Errorf("beside an old client: %v", err)
	}
	g[0].raised.Store(true)
	if err := old.Ping(t.Context()); !errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), "upgrade weed on this server") {
		t.Errorf("the old client: %v", err)
	}
	if err := current.Ping(t.Context()); err != nil {
		t.Error(err)
	}
}

func FuzzNumbered(f *testing.F) {
	f.Add(encode(numbered, &reply[[]store.Page]{Result: samplePages(2)}))
	f.Add(encode(numbered, &fence.Ledger{Settings: map[string][]byte{"a": {1}}, Reservations: []fence.Reservation{{Claim: store.Claim{Until: time.Unix(1, 0)}}}}))
	f.Add(bytes.Repeat([]byte{0x7e}, 100))
	f.Fuzz(func(t *testing.T, message []byte) {
		var pages, again reply[[]store.Page]
		_ = decode(numbered, message, new(fence.Ledger), skip)
		if decode(numbered, message, &pages, skip) == nil {
			if err := decode(numbered, encode(numbered, &pages), &again, refuse); err != nil || !reflect.DeepEqual(pages, again) {
				t.Errorf("%+v came back as %+v, %v", pages, again, err)
			}
		}
	})
}

func samplePages(rows int) []store.Page {
	return []store.Page{{Rows: slices.Repeat([]store.Row{{Name: store.Name{Key: "photos/2026/a.jpg"}, Version: 1 << 20, Head: make([]byte, 150)}}, rows)}}
}

func BenchmarkCodec(b *testing.B) {
	change := changeArgs{Bucket: "photos", Change: store.Change{Bucket: 7, Effects: store.Effects{Uses: []store.Use{{Claim: "0123456789abcdef", Index: 9}}},
		Edits: []store.Edit{{Set: store.Objects, Name: store.Name{Key: "photos/2026/a.jpg"}, Head: make([]byte, 150)}}}}
	for v := range latestVersion + 1 {
		b.Run(fmt.Sprint("change/", v), func(b *testing.B) { benchmarkCodec(b, v, change) })
		b.Run(fmt.Sprint("row/", v), func(b *testing.B) { benchmarkCodec(b, v, reply[store.Row]{Result: samplePages(1)[0].Rows[0]}) })
		b.Run(fmt.Sprint("listing/", v), func(b *testing.B) { benchmarkCodec(b, v, reply[[]store.Page]{Result: samplePages(1000)}) })
	}
}

func benchmarkCodec[T any](b *testing.B, v version, value T) {
	for b.Loop() {
		if err := decode(v, encode(v, &value), new(T), refuse); err != nil {
			b.Fatal(err)
		}
	}
}
