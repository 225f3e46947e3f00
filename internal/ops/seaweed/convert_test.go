package seaweed

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"weed/internal/blob"
)

// blobs are kept in memory.
type blobs map[string][]byte

func (b blobs) Get(_ context.Context, fid string) ([]byte, error) {
	content, ok := b[fid]
	if !ok {
		return nil, fmt.Errorf("no blob %s", fid)
	}
	return content, nil
}

func (b blobs) Put(_ context.Context, content []byte, _ blob.TTL) (string, error) {
	fid := fmt.Sprintf("9,%x00000000", len(b)+1)
	b[fid] = bytes.Clone(content)
	return fid, nil
}

// read returns the content of a line as a filer would send it.
func (b blobs) read(t *testing.T, l *line) []byte {
	t.Helper()
	var content []byte
	for _, c := range l.Chunks {
		switch blob := b[c.FID]; {
		case c.Offset != int64(len(content)):
			t.Fatalf("%s: a chunk at %d behind %d bytes", l.FullPath, c.Offset, len(content))
		case c.FID == "":
			content = append(content, make([]byte, c.Size)...)
		case c.Blob == 0 && c.Size != int64(len(blob)), c.Blob != 0 && c.Blob != int64(len(blob)):
			t.Fatalf("%s: blob %s has %d bytes, the chunk says %+v", l.FullPath, c.FID, len(blob), c)
		default:
			content = append(content, blob[c.Skip:c.Skip+c.Size]...)
		}
	}
	if l.Size != int64(len(content)) {
		t.Fatalf("%s: FileSize is %d, its chunks have %d", l.FullPath, l.Size, len(content))
	}
	return content
}

// message builds a protocol buffer: number, value, number, value… A value is a number, a text or a message.
func message(fields ...any) (m []byte) {
	for i := 0; i < len(fields); i += 2 {
		field := protowire.Number(fields[i].(int))
		switch v := fields[i+1].(type) {
		case int:
			m = protowire.AppendVarint(protowire.AppendTag(m, field, protowire.VarintType), uint64(v))
		case string:
			m = protowire.AppendString(protowire.AppendTag(m, field, protowire.BytesType), v)
		case []byte:
			m = protowire.AppendBytes(protowire.AppendTag(m, field, protowire.BytesType), v)
		}
	}
	return m
}

func save(entries ...[]byte) []byte {
	var file []byte
	for _, e := range entries {
		file = append(binary.BigEndian.AppendUint32(file, uint32(len(e))), e...)
	}
	return file
}

func convert(t *testing.T, file []byte, b blobs) (map[string]*line, Report) {
	t.Helper()
	var out bytes.Buffer
	report, err := Convert(t.Context(), bytes.NewReader(file), &out, optionsOf(b))
	if err != nil {
		t.Fatal(err)
	}
	lines := make(map[string]*line)
	for in := json.NewDecoder(&out); ; {
		l := new(line)
		if err := in.Decode(l); err == io.EOF {
			return lines, report
		} else if err != nil {
			t.Fatal(err)
		}
		lines[l.FullPath] = l
	}
}

func TestConvert(t *testing.T) {
	b := blobs{"1,0a00000001": []byte("hello"), "1,0b00000001": []byte("XY"), "1,0c00000001": []byte("secret")}
	chunk := func(fid string, offset, size, modified int, more ...any) []byte {
		return message(append([]any{1, fid, 2, offset, 3, size, 4, modified}, more...)...)
	}
	b["1,0d00000001"] = message(1, chunk("1,0a00000001", 0, 5, 1), 1, chunk("1,0b00000001", 7, 2, 1))
	file := save(
		message(1, "/", 2, message(2, 1)), // the root
		message(1, "/", 2, message(1, "d", 2, 1, 4, message(2, 1700000000, 3, 1<<31|0o755))),
		message(1, "/d", 2, message(1, "over", 3, chunk("1,0b00000001", 1, 2, 9), 3, chunk("1,0a00000001", 0, 5, 1), 4, message(1, 5, 3, 0o640, 7, "text/plain"))),
		message(1, "/d", 2, message(1, "inline", 9, "in the entry", 4, message(2, 1700000000, 6, 1700000000, 10, 3600))),
		message(1, "/d", 2, message(1, "listed", 3, chunk("1,0d00000001", 0, 9, 1, 11, 1), 4, message(1, 12))),
		message(1, "/d", 2, message(1, "first", 7, "link", 3, chunk("1,0a00000001", 0, 5, 1))),
		message(1, "/d", 2, message(1, "second", 7, "link", 3, chunk("1,0a00000001", 0, 5, 1))),
		message(1, "/d", 2, message(1, "sym", 4, message(3, 1<<27|0o777, 13, "../over"))),
		message(1, "/d", 2, message(1, "secret", 3, chunk("1,0c00000001", 0, 6, 1, 9, "key"))),
		message(1, "/topics/.system/log", 2, message(1, "x", 9, "changes")),
	)
	if !Is(file) || Is([]byte(`{"FullPath":"/x"}`)) {
		t.Error("the kinds of file are not told apart")
	}
	lines, report := convert(t, file, b)
	for path, want := range map[string]string{
		"/d/over": "hXYlo", "/d/inline": "in the entry", "/d/listed": "hello\x00\x00XY\x00\x00\x00", "/d/first": "hello", "/d/second": "hello",
	} {
		if l := lines[path]; l == nil || string(b.read(t, l)) != want {
			t.Errorf("%s: got %+v, want %q", path, l, want)
		}
	}
	if len(lines) != 7 || report.Refused != 1 || report.FirstRefusal != "/d/secret: its content is encrypted" {
		t.Errorf("%d entries came over, %+v", len(lines), report)
	}
	if lines["/d/first"].Chunks[0].FID == lines["/d/second"].Chunks[0].FID {
		t.Error("two paths share a blob: deleting one would hurt the other")
	}
	if l := lines["/d/inline"]; l.TTL != 3600 || l.Expires != 1700003600 {
		t.Errorf("the time to live became %+v", l)
	}
	if l := lines["/d/sym"]; string(l.Extended[linkTag]) != "../over" || len(l.Chunks) != 0 {
		t.Errorf("the symbolic link became %+v", l)
	}
}

func TestTTL(t *testing.T) {
	for seconds, want := range map[int64]string{0: "", 59: "1m", 60: "1m", 61: "2m", 255 * 60: "255m", 255*60 + 1: "5h", 157680000: "5y", 1<<31 - 1: "69y"} {
		if got := (&entry{ttlSeconds: seconds}).ttl().String(); got != want {
			t.Errorf("%d s: got %s, want %s", seconds, got, want)
		}
	}
}

// TestResolve compares with writes to a buffer, one after the other.
func TestResolve(t *testing.T) {
	for seed := range uint64(2000) {
		r := rand.New(rand.NewPCG(seed, 0))
		b := make(blobs)
		var want []byte
		chunks := make([]chunk, r.IntN(12))
		for i := range chunks {
			c := chunk{fid: fmt.Sprint(i), key: uint64(i), offset: r.Int64N(40), size: r.Int64N(20), modified: int64(i / 2)}
			content := bytes.Repeat([]byte{byte('a' + i)}, int(c.size))
			for j := range content {
				content[j] += byte(j) // tells where in the blob a byte was
			}
			b[c.fid], chunks[i] = content, c
			if end := int(c.offset + c.size); c.size > 0 && end > len(want) {
				want = append(want, make([]byte, end-len(want))...)
			}
			copy(want[min(int(c.offset), len(want)):], content)
		}
		size := r.Int64N(80)
		want = append(want, make([]byte, max(0, int(size)-len(want)))...)
		r.Shuffle(len(chunks), func(i, j int) { chunks[i], chunks[j] = chunks[j], chunks[i] })
		l := &line{FullPath: fmt.Sprint("seed ", seed)}
		for _, p := range resolve(chunks, size) {
			l.Chunks = append(l.Chunks, lineChunk{FID: p.fid, Offset: l.Size, Size: p.size, Skip: p.skip, Blob: p.blob})
			l.Size += p.size
		}
		if got := b.read(t, l); !bytes.Equal(got, want) {
			t.Fatalf("seed %d: got %q, want %q of %+v", seed, got, want, chunks)
		}
	}
}

func TestDamagedFile(t *testing.T) {
	whole := save(message(1, "/", 2, message(1, "x", 9, "text")))
	for name, file := range map[string][]byte{
		"cut short": whole[:len(whole)-1], "half a length": append(bytes.Clone(whole), 0, 0), "no message": {0, 0, 0, 2, 0xff, 0xff},
		"a length beyond all measure": {0xff, 0, 0, 0},
	} {
		if _, err := Convert(t.Context(), bytes.NewReader(file), io.Discard, optionsOf(make(blobs))); err == nil || !strings.HasPrefix(err.Error(), "entry ") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func FuzzConvert(f *testing.F) {
	f.Add(save(message(1, "/d", 2, message(1, "x", 3, message(1, "1,0a00000001", 2, 3, 3, 5, 4, 1), 4, message(1, 9, 19, 5), 5, message(1, "a", 2, "b")))))
	f.Fuzz(func(t *testing.T, file []byte) {
		b := blobs{"1,0a00000001": []byte("hello")}
		_, _ = Convert(t.Context(), bytes.NewReader(file), io.Discard, optionsOf(b))
	})
}

func optionsOf(b blobs) Options {
	return Options{Blobs: b, CheckPolicy: func([]byte, string) error { return errors.New("it can't be evaluated") }}
}

// What protects a bucket is not lost on the way, and secret keys do not become files.
func TestConvertKeepsProtection(t *testing.T) {
	lines, report := convert(t, save(
		message(1, "/buckets", 2, message(1, "photos", 4, message(3, 1<<31), 5, message(1, "s3-bucket-policy", 2, `{"Effect":"Deny"}`))),
		message(1, "/etc/iam/identities", 2, message(1, "app.json", 9, `{"name":"app","credentials":[{"access_key":"K","secret_key":"S"}],"policy_names":["p"]}`)),
		message(1, "/etc/iam", 2, message(1, "policies.json", 9, `{"policies":{"p":{"Statement":[]}}}`)),
	), blobs{})
	if len(lines) != 1 || lines["/buckets/photos"].S3.Settings["policy"] != fmt.Sprintf(denyAll, "photos") || report.Refused != 1 {
		t.Errorf("%+v, %+v", lines, report)
	}
	got, err := ReadIAM(report.IAM)
	want := &IAM{Identities: []Holder{{Name: "app", PolicyNames: []string{"p"}, Credentials: []Credential{{AccessKey: "K", SecretKey: "S"}}}},
		Policies: map[string]json.RawMessage{"p": []byte(`{"Statement":[]}`)}}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v", got, err)
	}
}
