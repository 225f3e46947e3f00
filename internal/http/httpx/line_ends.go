package httpx

import "bytes"

// mendLineEnds gives the head of a request that was written by hand, as for nc, the line ends of HTTP. fasthttp waits for
// those; RFC 9112 section 2.2 lets a server take a mere line feed. The n bytes of p are the beginning of a request. It returns
// how many there are afterwards. A head that comes in pieces or finds no room stays as it is.
func mendLineEnds(p []byte, n int) int {
	first := bytes.IndexByte(p[:n], '\n')
	if first <= 0 || p[first-1] == '\r' {
		return n // most requests
	}
	end := bytes.Index(p[:n], []byte("\n\n"))
	if end < 0 || bytes.IndexByte(p[:end], '\r') >= 0 {
		return n
	}
	end += len("\n\n")
	more := bytes.Count(p[:end], []byte{'\n'})
	if n+more > len(p) {
		return n
	}
	copy(p[end+more:], p[end:n])
	for from, to := end-1, end+more-1; from < to; from, to = from-1, to-1 {
		if p[to] = p[from]; p[from] == '\n' {
			to--
			p[to] = '\r'
		}
	}
	return n + more
}
