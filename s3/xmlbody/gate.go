package xmlbody

import (
	"bufio"
	"io"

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

	last     byte
	inTag    bool
	ofRecent int // bytes of the token that is being read
}

// nextToken says that the decoder begins a token. After a text it has seen the first byte of the tag already.
func (g *gate) nextToken() { g.inTag, g.ofRecent = g.last == '<', 0 }

// ReadByte implements io.ByteReader, which keeps the decoder from reading ahead.
func (g *gate) ReadByte() (byte, error) {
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
	return b, g.err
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
