package objects

import (
	"bytes"
	"context"
	"encoding/hex"
	"errors"
	"reflect"
	"slices"
	"testing"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/bucket/sse"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
)

// striped returns an object with some stripes of 6+2, and one ordinary chunk behind them.
func striped(stripes int) *Object {
	var chunks []codec.Chunk
	for i := range stripes {
		chunks = codec.AppendStripe(chunks, stripe.Layout{Scheme: erasure.Scheme{Data: 6, Parity: 2}, First: 9, Bytes: 100}, blob.Key(i+1), 7)
	}
	return &Object{Modified: time.Unix(0, 0), Size: int64(100*stripes + 5), content: inChunks(append(chunks, sample().content.chunks...), nil)}
}

// StripedRow is for the tests of package objects_test. Its columns are the volumes 9 to 16.
func StripedRow() *store.Row {
	head, body := striped(5).encode()
	return &store.Row{Name: store.Name{Key: "striped"}, Head: head, Body: body}
}

func TestGoldenStripes(t *testing.T) {
	head, _ := striped(1).encode()
	want := "8120" + "0069" + "000000000000" + "00" + "00" + "01" + "010101" + "000000" + "00" +
		"06" + "02" + "06" + "090100000007" + "64" + "02" + "00" + "0301637037d6" + "0512" + "083562396134613963"
	if got := hex.EncodeToString(head); got != want {
		t.Errorf("head\n%s, want\n%s", got, want)
	}
	for name, change := range map[string][2]string{
		"more parity than data": {"\x64\x02", "\x64\x07"},
		"an empty piece":        {"\x64\x02", "\x05\x02"},
		"no volume":             {"\x06\x09", "\x06\x00"},
		"no required field":     {"\x01\x01\x01\x01", "\x01\x02\x01\x01"},
	} {
		if _, err := decodeObject(bytes.Replace(head, []byte(change[0]), []byte(change[1]), 1), nil); !errors.Is(err, errValue) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAStripeIsOneItem(t *testing.T) {
	for stripes := 1; stripes <= maxChunksInHead; stripes++ {
		o := striped(stripes)
		head, body := o.encode()
		back, err := decodeObject(head, body)
		if err != nil || !reflect.DeepEqual(back, o) || (body == nil) != (stripes < maxChunksInHead) {
			t.Fatalf("%+v became %+v with a body of %d bytes, %v", o, back, len(body), err)
		}
		if body == nil {
			body = head
		}
		if fids, err := FIDs(body); err != nil || len(fids) != 8*stripes+1 {
			t.Errorf("%d stripes have the blobs %v, %v", stripes, fids, err)
		}
		// A completion reads only the heads of its parts.
		part, _ := decodeObject(head, nil)
		var joined Object
		joined.join("u", []Part{{1, *part}, {2, *sample()}})
		if head, _ = joined.encode(); NewerFeature(head) != "stripes" {
			t.Errorf("the object of a part with %d stripes needs %q", stripes, NewerFeature(head))
		}
	}
}

func TestOtherSitesSeeNoStripes(t *testing.T) {
	encrypted := striped(5)
	encrypted.Size -= 16
	encrypted.Encryption.Mode, encrypted.veil, encrypted.content.streams = sse.KMS, &veil{}, []sse.Stream{{Size: encrypted.Size}}
	for _, o := range []*Object{striped(1), striped(5), encrypted} {
		head, body := o.portable().encode()
		if back, err := decodeObject(head, body); err != nil || NewerFeature(head) != "" || back.shown() != o.shown() {
			t.Errorf("%+v arrives as %+v, %v", o, back, err)
		}
	}
}

func FuzzItems(f *testing.F) {
	f.Add(appendItems(nil, striped(2).content.chunks))
	f.Fuzz(func(t *testing.T, stored []byte) {
		d := codec.NewDecoder(stored)
		chunks := decodeItems(d)
		if !d.Done() {
			return
		}
		d = codec.NewDecoder(appendItems(nil, chunks))
		if again := decodeItems(d); !d.Done() || !slices.Equal(chunks, again) {
			t.Errorf("%+v came back as %+v", chunks, again)
		}
	})
}

// downVolumes is a prober.
type downVolumes struct {
	Blobs
	ids []blob.VolumeID
}

func (d downVolumes) Probe(_ context.Context, c *codec.Chunk) error {
	if slices.Contains(d.ids, c.FID.Volume) {
		return errVolumesGone
	}
	return nil
}

func TestProbeCountsOnParity(t *testing.T) {
	for _, c := range []struct {
		down []blob.VolumeID
		want error
	}{{[]blob.VolumeID{9, 16}, nil}, {[]blob.VolumeID{9, 10, 16}, errVolumesGone}, {[]blob.VolumeID{3}, errVolumesGone}} {
		if err := LinkOf(New(nil, downVolumes{ids: c.down}, time.Now), "b").probe(t.Context(), striped(2)); err != c.want {
			t.Errorf("without the volumes %v: %v", c.down, err)
		}
	}
}
