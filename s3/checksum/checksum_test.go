package checksum

import (
	"bytes"
	"crypto/md5"
	"encoding/hex"
	"errors"
	"os"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"weed/internal/test/seeded"
	"weed/s3/s3err"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// stream is the content that testdata/sums.tsv is about.
func stream(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i*7 + i/251)
	}
	return b
}

func TestAgainstBotocore(t *testing.T) {
	text, err := os.ReadFile("testdata/sums.tsv")
	if err != nil {
		t.Fatal(err)
	}
	rows := strings.Split(strings.TrimSpace(string(text)), "\n")
	names := strings.Split(rows[0], "\t")[1:]
	var all Set
	for a := range All {
		all |= SetOf(a)
	}
	if len(names) != int(end)-1 || len(rows) < 8 {
		t.Fatalf("%d names, %d rows", len(names), len(rows))
	}
	for _, row := range rows[1:] {
		cells := strings.Split(row, "\t")
		n, _ := strconv.Atoi(cells[0])
		d := NewDigest(all)
		for rest := stream(n); len(rest) > 0; {
			k := min(len(rest), 40_001)
			d.Write(rest[:k])
			rest = rest[k:]
		}
		for i, name := range names {
			a, err := ByName(strings.ToLower(name))
			if err != nil {
				t.Fatal(err)
			}
			if got := Encode(d.Sum(a)); got != cells[i+1] {
				t.Errorf("%s of %d bytes: %s, want %s", name, n, got, cells[i+1])
			}
			if sum, err := a.Decode(cells[i+1]); err != nil || !bytes.Equal(sum, d.Sum(a)) || len(sum) != a.Size() {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

func TestNames(t *testing.T) {
	for a := range All {
		if got := ByHeader("X-Amz-Checksum-" + a.Name()); got != a || a.Element() != "Checksum"+a.Name() {
			t.Errorf("%s found %d", a.Name(), got)
		}
	}
	for _, name := range []string{"", "x-amz-checksum-", "x-amz-checksum-type", "x-amz-checksum-algorithm", "x-amz-sdk-checksum-algorithm"} {
		if a := ByHeader(name); a != 0 {
			t.Errorf("%q is %s", name, a.Name())
		}
	}
	if _, err := ByName("CRC16"); !errors.Is(err, s3err.InvalidRequest) {
		t.Error(err)
	}
	for _, text := range []string{"", "AAAA", "AAAAAA", "AAAAAB==", "!!!!!!==", "AAAAAA==-2"} {
		if _, err := CRC32.Decode(text); !errors.Is(err, s3err.InvalidRequest) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestTypes(t *testing.T) {
	for _, c := range []struct {
		a     Algorithm
		asked string
		want  Type
	}{
		{CRC32, "", Composite}, {CRC32C, "FULL_OBJECT", FullObject}, {CRC32, "COMPOSITE", Composite},
		{CRC64NVME, "", FullObject}, {CRC64NVME, "FULL_OBJECT", FullObject}, {CRC64NVME, "COMPOSITE", ""},
		{SHA256, "", Composite}, {SHA256, "FULL_OBJECT", ""}, {MD5, "FULL_OBJECT", ""}, {XXHash3, "COMPOSITE", Composite},
		{CRC32, "full_object", FullObject}, {CRC32, "whole", ""},
	} {
		if got, err := c.a.TypeOf(c.asked); got != c.want || (err == nil) != (c.want != "") {
			t.Errorf("%s %q: %q %v", c.a.Name(), c.asked, got, err)
		}
	}
}

// TestFullObject: CRCs of parts add up to that of the whole, however it is cut.
func TestFullObject(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		whole := stream(rapid.IntRange(0, 5000).Draw(t, "size"))
		a := rapid.SampledFrom([]Algorithm{CRC32, CRC32C, CRC64NVME}).Draw(t, "algorithm")
		var parts []Part
		for rest := whole; len(rest) > 0 || len(parts) == 0; {
			n := min(len(rest), rapid.IntRange(0, 700).Draw(t, "part"))
			h := a.New()
			h.Write(rest[:n])
			parts = append(parts, Part{h.Sum(nil), int64(n)})
			rest = rest[n:]
		}
		h := a.New()
		h.Write(whole)
		if got, want := a.Combine(FullObject, parts), Encode(h.Sum(nil)); got != want {
			t.Fatalf("%s, want %s", got, want)
		}
	})
}

func TestComposite(t *testing.T) {
	a, b := md5.Sum([]byte("a")), md5.Sum([]byte("b"))
	both := md5.Sum(append(a[:], b[:]...))
	parts := []Part{{a[:], 1}, {b[:], 1}}
	if got, want := MD5.Combine(Composite, parts), Encode(both[:])+"-2"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got, want := MultipartETag([][]byte{a[:], b[:]}), hex.EncodeToString(both[:])+"-2"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
	if got := ETag(a[:]); got != "0cc175b9c0f1b6a831c399e269772661" {
		t.Error(got)
	}
}

func BenchmarkDigest(b *testing.B) {
	content := stream(8 << 20)
	b.SetBytes(int64(len(content)))
	for b.Loop() {
		NewDigest(SetOf(MD5, SHA256, CRC64NVME)).Write(content)
	}
}

func BenchmarkCombine(b *testing.B) {
	parts := make([]Part, 10_000)
	for i := range parts {
		parts[i] = Part{make([]byte, 8), 5 << 20}
	}
	for b.Loop() {
		CRC64NVME.Combine(FullObject, parts)
	}
}
