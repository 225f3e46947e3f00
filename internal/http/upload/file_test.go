package upload

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

// A File is what Parse finds in the same body.
func TestOpenFile(t *testing.T) {
	long := strings.Repeat("0123456789abcdef", maxFormField/8)
	part := func(head, data string) string {
		return "--B\r\nContent-Disposition: form-data; name=f" + head + "\r\n\r\n" + data + "\r\n"
	}
	for name, body := range map[string]string{
		"one file":         part(`; filename="a b.txt"`+"\r\nContent-Type: text/css", "x") + "--B--",
		"fields around it": part("", "1") + part("; filename=a", long) + part("", long) + "--B--\r\nbehind",
		"no name":          part("", long) + part("", "2") + "--B--",
		"two files":        part("; filename=a", "1") + part("; filename=b", "2") + "--B--",
		"quoted-printable": part("; filename=a\r\nContent-Transfer-Encoding: quoted-printable", "=41=42") + "--B--",
		"cut in the file":  part("; filename=a", long)[:maxFormField],
		"no part":          "--B--",
		"no form":          long,
	} {
		const kind = "multipart/form-data; boundary=B"
		want, wantErr := Parse([]byte(kind), nil, []byte(body))
		if want.More {
			wantErr = ErrManyFiles
		}
		for _, r := range []io.Reader{strings.NewReader(body), iotest.OneByteReader(strings.NewReader(body)), iotest.DataErrReader(strings.NewReader(body))} {
			var data []byte
			f, err := OpenFile(r, Header{ContentType: []byte(kind)})
			if err == nil {
				if data, err = io.ReadAll(f); err == nil {
					err = f.Finish()
				}
			}
			switch {
			case wantErr != nil || err != nil:
				if !errors.Is(err, wantErr) && !(name == "no form" && err != nil) {
					t.Errorf("%s: %v, want %v", name, err, wantErr)
				}
			case !bytes.Equal(data, want.Data) || f.Name != string(want.Name) || f.Mime != string(want.Mime):
				t.Errorf("%s: %q, %q, %d bytes, want %q, %q, %d bytes", name, f.Name, f.Mime, len(data), want.Name, want.Mime, len(want.Data))
			}
		}
	}
}
