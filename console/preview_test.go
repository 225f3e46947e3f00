package console

import (
	"strings"
	"testing"
)

func TestShownType(t *testing.T) {
	for _, c := range [][3]string{
		{"a.html", "text/html", ""}, {"a.svg", "image/svg+xml", ""}, {"a.m3u8", "audio/mpegurl", ""}, {"a", "video/x+xml", ""},
		{"a.MP4", "text/html", "video/mp4"}, {"a", "audio/ogg; codecs=opus", "audio/ogg"}, {"a.png", "", "image/png"}, {"a", "video/mp4,text/html", ""},
	} {
		if got := shownType(c[0], c[1]); got != c[2] {
			t.Errorf("%q: %q", c, got)
		}
	}
}

func TestTextPreview(t *testing.T) {
	long := strings.Repeat("€", maxPreviewBytes/3)
	for _, c := range []struct {
		content, claimed, want string
		cut                    bool
	}{
		{"<b>", "application/octet-stream", "<b>", false},
		{"a\x00", "text/plain", "", false},
		{"caf\xe9", "application/zip", "", false},
		{"caf\xe9", "text/plain", "caf\uFFFD", false},
		{long + "a", "", long + "a", false},
		{(long + "€")[:maxPreviewBytes+1], "", long, true},
	} {
		if got := textPreview([]byte(c.content), c.claimed); got.Text != c.want || (got.Note != "") != c.cut {
			t.Errorf("%.10q as %s: %d bytes, %q", c.content, c.claimed, len(got.Text), got.Note)
		}
	}
}

func TestLargePDFIsNotDownloaded(t *testing.T) {
	for length, kind := range map[string]string{"33554432": "pdf", "33554433": "", "": ""} {
		if got := pdfPreview("/ui/data", length); got.Kind != kind || (got.Note == "") != (kind == "pdf") {
			t.Errorf("%q bytes: %q, %q", length, got.Kind, got.Note)
		}
	}
}
