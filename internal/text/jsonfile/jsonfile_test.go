package jsonfile

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

type users struct {
	Users []struct {
		Name string `json:"name"`
		Keys []struct {
			Secret string `json:"secret"`
		} `json:"keys"`
		Disabled bool `json:"disabled"`
	} `json:"users"`
}

var cases = map[string]string{
	`{"users": [{"Name": "a", "keys": null}, null]}`: "",
	"{\"users\": [\n{\"name\": \"a\"}\n{}]}":         "line 3: invalid JSON",
	"{\"users\": [\n":                                "line 1: invalid JSON: unexpected end",
	"":                                               "line 1: invalid JSON",
	"{}\n{}":                                         "line 2: invalid JSON",
	"{\"users\": [\n{\"naem\": \"a\"}]}":             `line 2: unknown key "naem"; did you mean "name"?`,
	"{\"users\": [{\"name\": \"a\",\n\"keys\": [{\n\"name\":1}]}]}": `line 3: unknown key "name"; the keys here are secret`,
	"{\"users\": [\n{\"keys\": [{\"secret\": 4711}]}\n]}":           "line 2: expected a string in quotes",
	"{\n\"users\": {\n}}": "line 2: expected a list in [ ]",
}

func TestDecode(t *testing.T) {
	for text, want := range cases {
		err := Decode([]byte(text), new(users))
		if (err == nil) != (want == "") || err != nil && (!strings.HasPrefix(err.Error(), want) || strings.Contains(err.Error(), "4711")) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
}

// FuzzDecode compares Decode with the strict mode of encoding/json.
func FuzzDecode(f *testing.F) {
	for text := range cases {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		strict := json.NewDecoder(bytes.NewReader(text))
		strict.DisallowUnknownFields()
		want := json.Valid(text) && strict.Decode(new(users)) == nil
		if err := Decode(text, new(users)); (err == nil) != want {
			t.Errorf("%q: %v", text, err)
		}
	})
}
