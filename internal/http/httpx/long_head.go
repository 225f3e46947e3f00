package httpx

import (
	"bytes"
	"errors"

	"github.com/valyala/fasthttp"
)

// usualHeadBytes is the largest read buffer that every connection gets. fasthttp wants a whole head in its buffer, so a
// longer one, if MaxHeadBytes allows it, is read again into a buffer of that size, which only its connection holds.
const usualHeadBytes = 16 << 10

var endOfHead = []byte("\r\n\r\n")

// noteLongHead keeps what was read when a read has filled the buffer and the head does not end in it. fasthttp reads into
// one buffer from its beginning on, and moves there what is left of the request before.
func (c *conn) noteLongHead() {
	if c.srv.wide != nil && !c.isTLS && // under which other bytes are read than fasthttp sees
		!c.isWide && !bytes.Contains(c.buffer, endOfHead) {
		c.longHead = append([]byte(nil), c.buffer...)
	}
}

// rereads reports whether fasthttp failed on a head only because of its buffer. Then its answer and its Close are nothing
// to the connection.
func (c *conn) rereads(err error) bool {
	var small *fasthttp.ErrSmallBuffer
	if c.isWide || c.longHead == nil || !errors.As(err, &small) {
		return false
	}
	c.rereading = true
	return true
}

// serveWide serves the connection from the head that was too long on.
func (c *conn) serveWide() error {
	c.again, c.longHead, c.rereading, c.isWide = c.longHead, nil, false, true
	defer func() { c.isWide = false }()
	return c.srv.wide.ServeConn(c)
}
