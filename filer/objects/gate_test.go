package objects_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"weed/filer"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/memkv"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/kvstore"
	"weed/internal/security/secret"
	"weed/internal/wire"
)

const keyARN = "arn:aws:kms:us-east-1:1:alias/aws/s3"

var clusterSecret = secret.New()

func (x *fixture) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

// startLocked returns a fixture whose bucket has object lock.
func startLocked(t *testing.T, raised bool) *fixture {
	x := start(t)
	x.WithKeys(sse.NewRing(x.store, func() *secret.Secret { return clusterSecret }))
	_, err := x.ChangeBucket(ctx, "b", func(b *objects.Bucket) error {
		b.Versioning, b.Locking.Enabled = objects.Enabled, true
		return nil
	})
	if x.must(err); raised {
		x.must(format.Raise(ctx, x.store, x.store))
	}
	return x
}

// headsWithFields counts the rows of the bucket that release 0.3.0 would refuse.
func (x *fixture) headsWithFields() (n int) {
	rows, _ := x.store.Buckets()
	for set := store.Objects; set <= store.Parts; set++ {
		page, err := rows.Rows(ctx, "b", set, store.PageOptions{Limit: 100})
		x.must(err)
		for _, row := range page.Rows {
			if row.Head[1] > 31 {
				n++
			}
		}
	}
	return n
}

func TestRequestsWriteFieldsOnlyInARaisedStore(t *testing.T) {
	x := startLocked(t, false)
	for _, want := range []int{0, 4} {
		asked := objects.Object{Key: "put", HoldOff: true, Encryption: sse.NamedKey(keyARN, true)}
		put, err := x.Put(ctx, "b", &asked, strings.NewReader("1"), 1, objects.PutOptions{})
		x.must(err)
		asked.Key = "parts"
		_, err = x.Begin(ctx, "b", &asked)
		x.must(err)
		upload, err := x.Begin(ctx, "b", &asked)
		x.must(err)
		part, err := x.PutPart(ctx, "b", "parts", upload, 1, strings.NewReader("1"), 1, nil)
		x.must(err)
		joined, err := x.Complete(ctx, "b", "parts", upload, []objects.PartRef{{Number: 1, ETag: part.ETag}}, objects.CompleteOptions{})
		x.must(err)
		x.put("changed", "1", objects.PutOptions{})
		_, err = x.Change(ctx, "b", "changed", func(o *objects.Object) error { o.HoldOff = true; return nil })
		x.must(err)
		read, err := x.Head(ctx, "b", "put")
		x.must(err)
		for _, o := range []*objects.Object{put, joined, read} {
			if raised := want > 0; o.HoldOff != raised || o.Encryption.BucketKey != raised || (o.Encryption.KeyID == keyARN) != raised {
				t.Errorf("raised %v: %s has %v, %+v", raised, o.Key, o.HoldOff, o.Encryption)
			}
		}
		if got := x.headsWithFields(); got != want {
			t.Errorf("%d rows have fields, want %d", got, want)
		}
		x.must(format.Raise(ctx, x.store, x.store))
	}
}

func TestUnknownFieldsSurviveEveryRewrite(t *testing.T) {
	x := startLocked(t, true)
	later := objects.Object{Key: "k", Encryption: sse.NamedKey(keyARN, true)}
	later.SetLaterField()
	first, err := x.Put(ctx, "b", &later, strings.NewReader("1"), 1, objects.PutOptions{})
	x.must(err)
	kept := func(in *fixture, version, after string) {
		t.Helper()
		if o, err := in.Versions().Head(ctx, "b", "k", version); err != nil || !o.HasLaterField() || o.Encryption != later.Encryption {
			t.Fatalf("after %s: %+v, %v", after, o, err)
		}
	}
	for name, change := range map[string]func(*objects.Object){
		"tagging": func(o *objects.Object) { o.Tags = map[string]string{"a": "b"} },
		"retention": func(o *objects.Object) {
			o.Lock = objects.Lock{Mode: objects.Governance, Until: time.Now().Add(time.Hour)}
		},
		"an ACL":        func(o *objects.Object) { o.ACL = "{}" },
		"a replacement": func(o *objects.Object) { *o = objects.Object{Modified: o.Modified, Lock: o.Lock} },
	} {
		_, err := x.Change(ctx, "b", "k", func(o *objects.Object) error { change(o); return nil })
		x.must(err)
		kept(x, "", name)
	}
	var second *objects.Object
	for second == nil || second.Modified.Sub(first.Modified) < 2*time.Millisecond { // a rewind tells only milliseconds apart
		if second != nil {
			_, err = x.Versions().Delete(ctx, "b", "k", objects.DeleteOptions{VersionID: second.VersionID})
			x.must(err)
		}
		second = x.put("k", "2", objects.PutOptions{})
	}
	kept(x, first.VersionID, "the move to the history")
	_, err = x.Versions().Delete(ctx, "b", "k", objects.DeleteOptions{VersionID: second.VersionID})
	x.must(err)
	kept(x, "", "the move back")
	x.put("k", "3", objects.PutOptions{})
	_, _, err = x.Versions().Rewind(ctx, "b", objects.RewindOptions{To: first.Modified})
	x.must(err)
	kept(x, "", "a rewind")

	rows, _ := x.store.Buckets()
	row, err := rows.Row(ctx, "b", store.Objects, store.Name{Key: "k"})
	x.must(err)
	keys, _, err := x.store.Setting(ctx, sse.Setting)
	x.must(err)
	for name, bring := range map[string]func(*fixture) error{
		"a load": func(to *fixture) error { return to.LoadRow(ctx, "b", store.Objects, &row) },
		"a restore": func(to *fixture) error {
			item := &wire.RestoreItem{Bucket: "b", Key: "k", Value: row.Head, Body: row.Body, Latest: true, EncryptionKeys: keys}
			_, err := objects.NewRestorer(to.Buckets).Version(ctx, item, strings.NewReader(strings.Repeat("x", int(sse.StoredSize(1)))))
			return err
		},
	} {
		to := startLocked(t, false)
		if err := bring(to); !errors.Is(err, format.ErrOld) {
			t.Errorf("%s into a store of the first format: %v", name, err)
		}
		to.must(format.Raise(ctx, to.store, to.store))
		to.must(bring(to))
		kept(to, "", name)
	}
}

func TestUnknownFieldsOfABucketSurvive(t *testing.T) {
	x, later := startLocked(t, false), objects.Bucket{}
	later.SetLaterField()
	if _, err := x.Create(ctx, "later", later); !errors.Is(err, format.ErrOld) {
		t.Errorf("in a store of the first format: %v", err)
	}
	x.must(format.Raise(ctx, x.store, x.store))
	_, err := x.Create(ctx, "later", later)
	x.must(err)
	x.must(x.Quotas().Set(ctx, "later", store.Usage{Bytes: 1}))
	_, err = x.ChangeBucket(ctx, "later", func(b *objects.Bucket) error { *b = objects.Bucket{Owner: "other"}; return nil })
	x.must(err)
	rows, _ := x.store.Buckets()
	saved, err := rows.Bucket(ctx, "later")
	x.must(err)
	x.must(x.LoadBucket(ctx, "loaded", saved.Value))
	_, err = objects.NewRestorer(x.Buckets).Bucket(ctx, &wire.RestoreItem{Bucket: "restored", Value: saved.Value})
	x.must(err)
	for _, name := range []string{"later", "loaded", "restored"} {
		if b, err := x.Bucket(ctx, name); err != nil || !b.HasLaterField() {
			t.Errorf("%s: %+v, %v", name, b, err)
		}
	}
}

func TestNewerFeature(t *testing.T) {
	x := startLocked(t, true)
	rows, _ := x.store.Buckets()
	for want, o := range map[string]objects.Object{
		"":                         {},
		"a legal hold that is OFF": {HoldOff: true},
		"the ARN of its KMS key":   {Encryption: sse.Choice{Mode: sse.KMS, Key: sse.DefaultKey, KeyID: keyARN}},
		"BucketKeyEnabled":         {Encryption: sse.Choice{Mode: sse.KMS, Key: sse.DefaultKey, BucketKey: true}},
	} {
		o.Key = "k"
		_, err := x.Put(ctx, "b", &o, strings.NewReader("1"), -1, objects.PutOptions{})
		x.must(err)
		row, err := rows.Row(ctx, "b", store.Objects, store.Name{Key: "k"})
		x.must(err)
		if got := objects.NewerFeature(row.Head); got != want {
			t.Errorf("an object: got %q, want %q", got, want)
		}
	}
	later := objects.Bucket{}
	later.SetLaterField()
	for want, b := range map[string]objects.Bucket{
		"":                          {Versioning: objects.Enabled},
		"a website":                 {Settings: map[string]string{"website": "{}"}},
		"the setting MfaDelete":     {MFADeleteOff: true},
		"a field of a later format": later,
	} {
		name := fmt.Sprint("bucket-", len(want))
		_, err := x.Create(ctx, name, b)
		x.must(err)
		saved, err := rows.Bucket(ctx, name)
		if x.must(err); objects.NewerFeature(saved.Value) != want {
			t.Errorf("a bucket: got %q, want %q", objects.NewerFeature(saved.Value), want)
		}
	}
}

// A restore gives an empty store the first format while its gateways run.
func TestGateClosesWhenTheFormatIsReset(t *testing.T) {
	s, now := kvstore.New(memkv.New(), filer.StoreOptions()), time.Now()
	b, err := objects.Open(raisable{s}, nil, func() time.Time { return now })
	if err = errors.Join(err, format.Begin(ctx, s, raisable{s})); err != nil {
		t.Fatal(err)
	}
	if err := objects.CheckFormat(ctx, b); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Raw(ctx, raw.Request{Op: raw.ResetFormat}); err != nil {
		t.Fatal(err)
	}
	if now = now.Add(time.Second); !errors.Is(objects.CheckFormat(ctx, b), format.ErrOld) {
		t.Error("the gate stays open")
	}
}

type raisable struct{ *kvstore.Store }

func (raisable) Outdated(context.Context, format.Number) ([]string, error) { return nil, nil }

func TestStripesAreLoadedOnlyIntoTheirFormat(t *testing.T) {
	x := start(t)
	x.must(format.RaiseTo(ctx, x.store, x.store, format.Fields))
	if err := x.LoadRow(ctx, "b", store.Objects, objects.StripedRow()); !errors.Is(err, format.ErrNoStripes) {
		t.Errorf("into format 2: %v", err)
	}
	x.must(format.RaiseTo(ctx, x.store, x.store, format.Stripes))
	for range 2 { // the second load replaces the row, and keeps its fragments
		x.must(x.LoadRow(ctx, "b", store.Objects, objects.StripedRow()))
	}
	_, err := x.Change(ctx, "b", "striped", func(o *objects.Object) error { o.Tags = map[string]string{"a": "b"}; return nil })
	x.must(err)
	_, err = x.Delete(ctx, "b", "striped", nil)
	x.must(err)
	if drops, err := x.store.Drops(ctx, "", 100); err != nil || len(drops) != 5*8+1 {
		t.Errorf("%d pending deletions, %v", len(drops), err)
	}
}
