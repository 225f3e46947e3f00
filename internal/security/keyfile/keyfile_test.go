package keyfile

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func read(t *testing.T, text string) (Key, error) {
	path := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return Read(path)
}

func TestForms(t *testing.T) {
	t.Setenv("AWS_PROFILE", "")
	const cli = "[other]\naws_access_key_id = no\n\n[default]\naws_access_key_id = id\naws_secret_access_key = s/+=\n"
	plain := Key{AccessKey: "id", Secret: "s/+="}
	for text, want := range map[string]Key{
		cli: plain,
		"\xff\xfe" + strings.Join(strings.Split(strings.ReplaceAll(cli, "\n", "\r\n"), ""), "\x00") + "\x00": plain,
		"\ufeff[DEFAULT]\nAWS_ACCESS_KEY_ID = id ; old\nAWS_SECRET_ACCESS_KEY = s/+= # new":                  plain,
		"[profile default]\naws_access_key_id=id\naws_secret_access_key=s/+=":                                plain,
		"AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=s/+=\n#AWS_SECRET_ACCESS_KEY=old\n":                     plain,
		"$env:AWS_ACCESS_KEY_ID = \"id\"; $Env:AWS_SECRET_ACCESS_KEY = 's/+='":                               plain,
		"MINIO_ROOT_USER=id\nMINIO_ROOT_PASSWORD=\"s/+=\"":                                                   plain,
		`{"accessKey": "id", "secretKey": "s/+=", "version": 1}`:                                             plain,
		`export AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY='it'\''s #1' AWS_SESSION_TOKEN=t`:                 {"id", "it's #1", "t"},
		"aws_access_key_id = id\naws_secret_access_key = it's two words":                                     {"id", "it's two words", ""},
	} {
		if got, err := read(t, text); got != want || err != nil {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	t.Setenv("AWS_PROFILE", "other")
	if got, err := read(t, cli+"[other]\naws_secret_access_key = 2"); got != (Key{"no", "2", ""}) {
		t.Errorf("another profile: %v, %v", got, err)
	}
}

func TestErrorsSayWhatIsMissing(t *testing.T) {
	t.Setenv("AWS_PROFILE", "")
	for text, want := range map[string]string{
		"hidden": "has no key: write the lines", "AWS_SECRET_ACCESS_KEY=hidden": "no AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY_ID=id": "no AWS_SECRET_ACCESS_KEY",
		"[a]\n[b]": `has no section [default]: set AWS_PROFILE to one of ["a" "b"]`, strings.Repeat("x", maxBytes+1): "too large",
	} {
		if _, err := read(t, text); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hidden") {
			t.Errorf("%.40q: %v", text, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add("[default]\nexport AWS_ACCESS_KEY_ID='a'\\''b' AWS_SECRET_ACCESS_KEY=c d ;")
	f.Fuzz(func(t *testing.T, text string) {
		if key, err := Parse(text, ""); (err == nil) != (key.AccessKey != "" && key.Secret != "") {
			t.Errorf("%v, %v", key, err)
		}
	})
}
