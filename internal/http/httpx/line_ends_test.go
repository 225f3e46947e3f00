package httpx

import (
	"strings"
	"testing"
)

func TestMendLineEnds(t *testing.T) {
	for sent, want := range map[string]string{
		"GET / HTTP/1.0\n\n":                         "GET / HTTP/1.0\r\n\r\n",
		"PUT / HTTP/1.1\nHost: a\n\nbody\n\nof it\n": "PUT / HTTP/1.1\r\nHost: a\r\n\r\nbody\n\nof it\n",
		"GET / HTTP/1.1\r\nHost: a\r\n\r\n":          "",
		"GET / HTTP/1.1\r\nHost: a\n\n":              "",
		"GET / HTTP/1.1\nHost: a\r\n\n\n":            "",
		"GET / HTTP/1.1\nHost: a\n":                  "",
		"\n\n":                                       "",
		"GET":                                        "",
	} {
		if want == "" {
			want = sent
		}
		for _, room := range []int{0, 1, 100} {
			p := append([]byte(sent), make([]byte, room)...)
			got := string(p[:mendLineEnds(p, len(sent))])
			if got != want && (room == 100 || got != sent) {
				t.Errorf("%q with room for %d: %q", sent, room, got)
			}
		}
	}
	s := start(t, Config{Handler: echoSize(NewBudget(0, 0), 1<<20)})
	c := dial(t, s.addr).send(strings.ReplaceAll(put(4), "\r", "") + "bo\n\n")
	if r := c.read("PUT").want(t, 201); !strings.Contains(r.body, `"size":4`) {
		t.Error(r.body)
	}
}
