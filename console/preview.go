package console

import (
	"bytes"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"strings"
	"unicode/utf8"

	"weed/internal/ops/gateway"
)

// A preview shows stored content on a page. The content never becomes a document of the console's origin: text is escaped into the
// page, pictures and media go to elements that run no scripts, and a PDF goes to the browser's viewer in a frame without an origin.
type preview struct {
	Kind       string // image, audio, video, pdf or text; "" for none
	Link       string // of the content, for all kinds but text
	Frame      string // the URL of the frame for a PDF
	Text, Note string
}

// mediaTypes are the formats of sound and video by extension. Playlists are left out, because they make a player load other URLs.
var mediaTypes = map[string]string{
	".mp3": "audio/mpeg", ".m4a": "audio/mp4", ".aac": "audio/aac", ".wav": "audio/wav", ".flac": "audio/flac", ".ogg": "audio/ogg", ".opus": "audio/ogg",
	".weba": "audio/webm", ".mp4": "video/mp4", ".m4v": "video/mp4", ".mov": "video/quicktime", ".webm": "video/webm", ".ogv": "video/ogg",
}

// shownType returns the type under which content may go to an img, audio or video element, or "".
func shownType(name, claimed string) string {
	claimed, _, _ = mime.ParseMediaType(claimed) // a malformed type leaves the name
	if isPicture(claimed) {
		return claimed
	}
	for _, known := range mediaTypes {
		if claimed == known {
			return known
		}
	}
	if byName := kindOf(name); isPicture(byName) {
		return byName
	}
	return mediaTypes[strings.ToLower(path.Ext(name))]
}

// mediaPreview returns the preview of a picture, a sound or a video, and no preview for other content.
func mediaPreview(name, claimed, content string) preview {
	kind, _, _ := strings.Cut(shownType(name, claimed), "/")
	return preview{Kind: kind, Link: content}
}

// maxPreviewBytes bounds the text on a page.
const maxPreviewBytes = 64 << 10

// preview recognizes text and PDF by the first bytes, because many clients store everything as application/octet-stream.
func (o *object) preview(content string) preview {
	claimed := o.header.Get("Content-Type")
	if media := mediaPreview(o.key, claimed, content); media.Kind != "" || o.header.Get("Content-Length") == "0" {
		return media
	}
	start, err := o.readStart(maxPreviewBytes + 1)
	switch {
	case err != nil:
		return preview{Note: "The preview failed. " + refusalOf(err).text}
	case bytes.HasPrefix(start, []byte("%PDF-")):
		return pdfPreview(content, o.header.Get("Content-Length"))
	}
	return textPreview(start, claimed)
}

func (o *object) readStart(length int64) ([]byte, error) {
	r := gateway.Request{Method: http.MethodGet, Bucket: o.bucket, Key: o.key, Header: http.Header{"Range": {fmt.Sprint("bytes=0-", length-1)}}}
	response, err := o.s3.Open(o.asking, r.AtVersion(o.version))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	return io.ReadAll(io.LimitReader(response.Body, length))
}

// textPreview returns no preview for binary content. Text that is not UTF-8 must have a text type.
func textPreview(start []byte, claimed string) preview {
	p := preview{Kind: "text"}
	if len(start) > maxPreviewBytes {
		end := maxPreviewBytes
		for end > maxPreviewBytes-utf8.UTFMax && !utf8.RuneStart(start[end]) { // do not cut a character in two
			end--
		}
		start, p.Note = start[:end], "These are the first "+size(maxPreviewBytes).Text+". Download the object to see the rest."
	}
	if bytes.IndexByte(start, 0) >= 0 || !utf8.Valid(start) && !strings.HasPrefix(claimed, "text/") {
		return preview{}
	}
	p.Text = strings.ToValidUTF8(string(start), "\uFFFD")
	return p
}
