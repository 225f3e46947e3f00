package upload

import (
	"errors"
	"io"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"weed/internal/test/seeded"
)

const (
	testFormType = "multipart/form-data; boundary=b"
	textField    = `form-data; name="title"`
)

// formOf joins pairs of a Content-Disposition and a content.
func formOf(parts ...string) string {
	var b strings.Builder
	for i := 0; i < len(parts); i += 2 {
		b.WriteString("--b\r\nContent-Disposition: " + parts[i] + "\r\n\r\n" + parts[i+1] + "\r\n")
	}
	return b.String() + "--b--\r\n"
}

// formParsers return the file of a form.
var formParsers = map[string]func(form string) (name, data string, _ error){
	"common":   parseInMemory,
	"fallback": func(form string) (string, string, error) { return parseInMemory("preamble\r\n" + form) },
	"streamed": func(form string) (string, string, error) {
		f, err := OpenFile(strings.NewReader(form), Header{ContentType: []byte(testFormType)})
		if err != nil {
			return "", "", err
		}
		data, err := io.ReadAll(f)
		return f.Name, string(data), errors.Join(err, f.Finish())
	},
}

func parseInMemory(form string) (name, data string, _ error) {
	p, err := Parse([]byte(testFormType), nil, []byte(form))
	if p.More {
		err = ErrManyFiles
	}
	return string(p.Name), string(p.Data), err
}

func TestFileWithInvalidDisposition(t *testing.T) {
	for disposition, want := range map[string]string{
		`form-data; name="file"; filename="27" screen.jpg"`:      `27" screen.jpg`,
		`form-data; name="file"; filename=my picture.jpg`:        "my picture.jpg",
		`form-data; name=file[]; filename="a;b.jpg"`:             "a;b.jpg",
		`form-data; FileName = a.jpg ; name=file[]`:              "a.jpg",
		`form-data; name="file" filename="a.jpg"`:                "a.jpg",
		`form-data; name="file"; filename="a.jpg`:                "a.jpg",
		`form-data; filename="a.jpg"; filename="b.jpg"`:          "a.jpg",
		`form-data; name="file"; filename*=ISO-8859-1''a%E9.jpg`: "a%E9.jpg",
	} {
		for parser, parse := range formParsers {
			if name, data, err := parse(formOf(textField, "text", disposition, "file")); err != nil || name != want || data != "file" {
				t.Errorf("%s, %s: %q with %q, %v", parser, disposition, name, data, err)
			}
			if _, _, err := parse(formOf(`form-data; filename="first"`, "1", disposition, "2")); !errors.Is(err, ErrManyFiles) {
				t.Errorf("%s, %s as a second file: %v", parser, disposition, err)
			}
		}
	}
}

func TestFieldDoesNotStandInForAnUnclearFile(t *testing.T) {
	long := strings.Repeat("t", maxFormField+1) // OpenFile takes it for the file at first
	for _, unclear := range []string{`form-data; name=file[]`, `form-data; name="file"; filename=""`, `form-data; filename=`} {
		for parser, parse := range formParsers {
			for _, text := range []string{"text", long} {
				if _, _, err := parse(formOf(textField, text, unclear, "file")); !errors.Is(err, ErrMalformed) {
					t.Errorf("%s, %s after %d bytes: %v", parser, unclear, len(text), err)
				}
			}
			if _, data, err := parse(formOf(textField, "text", unclear, "", `form-data; filename="a"`, "file")); data != "file" || err != nil {
				t.Errorf("%s, %s before a file: %q, %v", parser, unclear, data, err)
			}
			if _, data, err := parse(formOf(unclear, long, `form-data; name="a; filename=b"`, "text")); data != long || err != nil {
				t.Errorf("%s, %s as the first part: %d bytes, %v", parser, unclear, len(data), err)
			}
		}
	}
}

func TestFieldIsNeverStoredInPlaceOfAFile(t *testing.T) {
	text := rapid.StringOfN(rapid.SampledFrom([]rune(`ab"\;=*'[] /.%é`)), 0, 8, -1)
	quote := rapid.SampledFrom([]string{"", `"`})
	seeded.Check(t, func(t *rapid.T) {
		value := func(label string) string { return quote.Draw(t, "open") + text.Draw(t, label) + quote.Draw(t, "close") }
		name := rapid.SampledFrom([]string{"file", "file[]", `"file"`, `"a"b"`, "a b"}).Draw(t, "name")
		disposition := "form-data; name=" + name + "; filename=" + value("file name")
		for parser, parse := range formParsers {
			if _, data, err := parse(formOf(textField, "text", disposition, "file")); err == nil && data != "file" {
				t.Fatalf("%s, %s: stores %q", parser, disposition, data)
			}
		}
	})
}
