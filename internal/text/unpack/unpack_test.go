package unpack

import (
	"bytes"
	"encoding/gob"
	"errors"
	"io"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type record struct {
	Name    string
	Secret  []byte
	Actions []string
	Sum     [4]byte
	Padding [30]*int8
	Next    *record
}

type message struct {
	At      time.Time
	Share   float64
	Number  int64
	Records []record
	Nested  [][]uint64
}

// thin has the names of message. Its empty records take one byte each.
type thin struct {
	Records []struct{ Name string }
	Unknown []string
}

type plainRecord struct {
	Name    string
	Secret  []byte
	Actions []string
	Sum     [4]byte
}

type plainMessage struct {
	At      time.Time
	Share   float64
	Number  int64
	Records []plainRecord
	Nested  [][]uint64
}

func encoded[T any](tb testing.TB, value T) []byte {
	var b bytes.Buffer
	if err := gob.NewEncoder(&b).Encode(value); err != nil {
		tb.Fatal(err)
	}
	return b.Bytes()
}

func randomMessage(r *rand.Rand) plainMessage {
	m := plainMessage{At: time.Unix(r.Int64N(1<<32), 0).UTC(), Share: r.Float64(), Number: r.Int64() - r.Int64()}
	for range r.IntN(50) {
		m.Records = append(m.Records, plainRecord{Name: strings.Repeat("n", r.IntN(300)), Actions: []string{"", "a"}, Sum: [4]byte{byte(r.Int())}})
		m.Nested = append(m.Nested, []uint64{r.Uint64() >> r.IntN(64)})
	}
	return m
}

func TestGobReadsWhatWasSentAndNoMore(t *testing.T) {
	r, budget := rand.New(rand.NewPCG(1, 2)), NewBudget()
	for range 200 {
		sent, got := randomMessage(r), plainMessage{}
		in := bytes.NewReader(append(encoded(t, sent), "rest"...))
		release, err := Gob(t.Context(), budget, in, MaxGobBytes, &got)
		if rest, _ := io.ReadAll(in); err != nil || !reflect.DeepEqual(got, sent) || string(rest) != "rest" {
			t.Fatalf("%v; got %+v and %q, want %+v", err, got, rest, sent)
		}
		release()
	}
	if !budget.bytes.TryAcquire(budgetBytes) {
		t.Error("the budget has not got all its memory back")
	}
}

func TestGobCountsElementsBeforeItCreatesThem(t *testing.T) {
	budget := NewBudget()
	for name, c := range map[string]struct {
		sent     thin
		maxBytes int
		want     error
	}{
		"many empty records":       {thin{Records: make([]struct{ Name string }, 1<<20)}, MaxGobBytes, ErrTooLarge},
		"fewer, in a small one":    {thin{Records: make([]struct{ Name string }, 10_000)}, MaxGobBytes, ErrTooLarge},
		"a few":                    {thin{Records: make([]struct{ Name string }, 100)}, MaxGobBytes, nil},
		"a field that is skipped":  {thin{Unknown: make([]string, 1<<20)}, MaxGobBytes, nil},
		"more bytes than is given": {thin{Unknown: make([]string, 2000)}, 1000, ErrTooLarge},
	} {
		var got message
		release, err := Gob(t.Context(), budget, bytes.NewReader(encoded(t, c.sent)), c.maxBytes, &got)
		if !errors.Is(err, c.want) || err != nil && got.Records != nil {
			t.Errorf("%s: %v with %d records, want %v", name, err, len(got.Records), c.want)
		} else if err == nil {
			release()
		}
	}
	if !budget.bytes.TryAcquire(budgetBytes) {
		t.Error("the budget has not got all its memory back")
	}
}

func TestMessagesShareTheirBudget(t *testing.T) {
	large := encoded(t, plainMessage{Records: []plainRecord{{Secret: make([]byte, 20<<20)}}})
	synctest.Test(t, func(t *testing.T) {
		budget := NewBudget()
		read := func() (func(), error) {
			return Gob(t.Context(), budget, bytes.NewReader(large), MaxGobBytes, new(message))
		}
		var held []func()
		for {
			release, err := read()
			if errors.Is(err, ErrBusy) {
				break
			} else if held = append(held, release); err != nil || len(held) > budgetBytes/len(large) {
				t.Fatalf("%v after %d messages", err, len(held))
			}
		}
		held[0]()
		if _, err := read(); err != nil {
			t.Errorf("after a release: %v", err)
		}
	})
}

// weigh returns the memory of the slices and strings in a value.
func weigh(v reflect.Value) (n int) {
	switch v.Kind() {
	case reflect.String:
		return v.Len()
	case reflect.Slice:
		n = v.Len() * int(v.Type().Elem().Size())
		for i := range v.Len() {
			n += weigh(v.Index(i))
		}
	case reflect.Struct:
		for i := range v.NumField() {
			n += weigh(v.Field(i))
		}
	default:
	}
	return n
}

func FuzzGob(f *testing.F) {
	f.Add(encoded(f, randomMessage(rand.New(rand.NewPCG(3, 4)))))
	f.Add(encoded(f, thin{Records: make([]struct{ Name string }, 9), Unknown: []string{"a"}}))
	f.Fuzz(func(t *testing.T, data []byte) {
		var got message
		budget := NewBudget()
		if _, err := Gob(t.Context(), budget, bytes.NewReader(data), 1<<20, &got); err != nil {
			return
		}
		if n := int64(weigh(reflect.ValueOf(got))); budget.bytes.TryAcquire(budgetBytes - n + 1) {
			t.Errorf("the value has %d bytes, and the budget has counted fewer", n)
		}
	})
}

func TestCheckJSON(t *testing.T) {
	for _, c := range []struct {
		text         string
		depth, count int
	}{
		{`[1, 2, 3]`, 1, 3},
		{`{"a": [1, 2, 3], "b": 4}`, 1, 2},
		{`{"a": [1, 2, 3], "b": 4}`, 2, 5},
		{`["a,b[{", "c\",d\\", 1]`, 1, 3},
	} {
		if enough, less := CheckJSON([]byte(c.text), c.depth, c.count), CheckJSON([]byte(c.text), c.depth, c.count-1); enough != nil || !errors.Is(less, ErrTooLarge) {
			t.Errorf("%s to depth %d does not have %d values: %v, %v", c.text, c.depth, c.count, enough, less)
		}
	}
}

func TestCheckXML(t *testing.T) {
	for text, want := range map[string]error{
		strings.Repeat("<Key>a</Key>", 100_000):           nil,
		strings.Repeat("<a/>", maxXMLMarks+1):             ErrTooLarge,
		"<a" + strings.Repeat(` b=""`, maxXMLMarks) + ">": ErrTooLarge,
	} {
		if err := CheckXML([]byte(text)); !errors.Is(err, want) {
			t.Errorf("%.20s: %v, want %v", text, err, want)
		}
	}
}
