package xmlbody

import (
	"bufio"
	"io"
	"strings"
	"unicode/utf8"

	"weed/s3/s3err"
)

const (
	// maxTagBytes bounds a tag with its attributes. The decoder builds all attributes before it returns a tag, at some forty times
	// their size.
	maxTagBytes = 4 << 10
	// maxTextBytes bounds the text between two tags.
	maxTextBytes = MaxConfigBytes
)

// A gate gives a document to the decoder, and ends it at the first byte beyond a limit.
type gate struct {
	src  *bufio.Reader
	kind *document
	read int64 // of the document
	err  error // why it has ended, if not by io.EOF

	latin1 bool // the document is in ISO-8859-1
	second byte // of a character that was converted to UTF-8; 0 if there is none

	last     byte
	inTag    bool
	ofRecent int // bytes of the token that is being read
}

// nextToken says that the decoder begins a token. After a text it has seen the first byte of the tag already.
func (g *gate) nextToken() { g.inTag, g.ofRecent = g.last == '<', 0 }

// ReadByte implements io.ByteReader, which keeps the decoder from reading ahead.
func (g *gate) ReadByte() (byte, error) {
	if b := g.second; b != 0 {
		g.second = 0
		return b, nil
	}
	b, err := g.src.ReadByte()
	if err != nil {
		if err != io.EOF {
			g.err = err
		}
		return 0, err
	}
	g.inTag = g.inTag || g.ofRecent == 0 && b == '<'
	g.last, g.read, g.ofRecent = b, g.read+1, g.ofRecent+1
	switch {
	case g.read > g.kind.maxBytes:
		g.err = s3err.MaxMessageLengthExceeded.Because("Your request was too big: %s may have %d bytes.", g.kind.root, g.kind.maxBytes)
	case g.inTag && g.ofRecent > maxTagBytes:
		g.err = s3err.MalformedXML.For("a tag with its attributes has at most %d bytes", maxTagBytes)
	case g.ofRecent > maxTextBytes:
		g.err = s3err.MaxMessageLengthExceeded.For("a text has at most %d bytes", maxTextBytes)
	}
	if g.latin1 && b >= utf8.RuneSelf {
		b, g.second = 0xc0|b>>6, 0x80|b&0x3f
	}
	return b, g.err
}

// switchTo implements xml.Decoder.CharsetReader. The gate converts by itself: a reader in between would read ahead of the limits.
func (g *gate) switchTo(encoding string, _ io.Reader) (io.Reader, error) {
	switch strings.ToLower(encoding) {
	case "utf8", "us-ascii", "ascii":
	case "iso-8859-1", "latin1":
		g.latin1 = true
	default:
		g.err = s3err.MalformedXML.For("the encoding %.40q is not supported: send UTF-8", encoding)
	}
	return g, g.err
}

// Read implements io.Reader. The decoder asks for one, but calls only ReadByte.
func (g *gate) Read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	if p[0], err = g.ReadByte(); err != nil {
		return 0, err
	}
	return 1, nil
}
