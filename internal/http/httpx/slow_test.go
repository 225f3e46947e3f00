package httpx

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/http/tcpwatch"
)

const shortIdle = 200 * time.Millisecond

func TestSilentConnectionCloses(t *testing.T) {
	s := start(t, Config{Handler: hello, IdleTimeout: shortIdle})
	dial(t, s.addr).wantClosed() // never said a word: gets none
	c := dial(t, s.addr)
	c.send(get).read("GET").want(t, 200)
	c.wantClosed()
}

// A parked connection is served again when it speaks.
func TestParking(t *testing.T) {
	t.Parallel()
	s := start(t, Config{Handler: hello, IdleTimeout: 2 * time.Second})
	c := dial(t, s.addr)
	for range 2 {
		c.send(get).read("GET").want(t, 200)
		eventually(t, "fasthttp lets go of the connection", func() bool { return s.fast.GetCurrentConcurrency() == 0 })
	}
	c.send(get).read("GET").want(t, 200)
}

// One byte now and then must not keep a connection alive: not in the head, not in the body.
func TestDrip(t *testing.T) {
	budget := NewBudget(0, 0)
	s := start(t, Config{Handler: echoSize(budget, 64<<20), IdleTimeout: shortIdle})
	for name, begin := range map[string]string{
		"head":         "GET /x HTTP/1.1\r\nHost: ",
		"small body":   put(100_000) + "x",
		"large body":   put(10<<20) + "x",
		"chunked body": chunkedHead + "186a0\r\nx",
	} {
		t.Run(name, func(t *testing.T) {
			c := dial(t, s.addr).send(begin)
			stop := make(chan struct{})
			defer close(stop)
			go func() {
				tick := time.NewTicker(shortIdle / 8)
				defer tick.Stop()
				for {
					select {
					case <-stop:
						return
					case <-tick.C:
						if _, err := io.WriteString(c.TCPConn, "x"); err != nil {
							return
						}
					}
				}
			}()
			c.read("PUT").want(t, 408)
		})
	}
	eventually(t, "all is given back", func() bool { return budget.InUse() == 0 })
}

// A body that takes many times IdleTimeout, but moves, is served.
func TestSlowButLivingBody(t *testing.T) {
	t.Parallel()
	s := start(t, Config{Handler: echoSize(NewBudget(0, 0), 64<<20), IdleTimeout: time.Second})
	const pieces = 12 // three windows
	c := dial(t, s.addr).send(put(pieces * minProgressBytes))
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for range pieces {
		<-tick.C
		c.send(strings.Repeat("x", minProgressBytes))
	}
	c.read("PUT").want(t, 201)
}

// bigFile makes a file that no socket buffer swallows.
func bigFile(t *testing.T) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "big")
	f, err := os.Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if err := f.Truncate(bigBytes); err != nil {
		t.Fatal(err)
	}
	if _, err := f.WriteAt([]byte("end!"), bigBytes-4); err != nil {
		t.Fatal(err)
	}
	return name
}

const bigBytes = 48 << 20

// fileRelay is a file that sends itself.
type fileRelay struct{ *os.File }

func (f fileRelay) WriteTo(w io.Writer) (int64, error) {
	return w.(io.ReaderFrom).ReadFrom(struct{ Relay }{f})
}

func (f fileRelay) RelayTo(to *net.TCPConn, n int64) (int64, error) {
	sent, err := to.ReadFrom(&io.LimitedReader{R: f.File, N: n})
	if sent == 0 && err == nil {
		err = io.EOF
	}
	return sent, err
}

// largeHandler answers /file by sendfile, /relay by a body that does so itself, /memory from memory and /stream from a reader.
func largeHandler(t *testing.T, name string) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		f, err := os.Open(name)
		if err != nil {
			t.Error(err)
			return
		}
		switch string(ctx.Path()) {
		case "/file":
			ctx.SetBodyStream(f, bigBytes)
		case "/relay":
			ctx.SetBodyStream(fileRelay{f}, bigBytes)
		case "/stream":
			ctx.SetBodyStream(struct{ io.ReadCloser }{f}, bigBytes)
		default:
			defer f.Close()
			b := make([]byte, bigBytes)
			if _, err := io.ReadFull(f, b); err != nil {
				t.Error(err)
			}
			ctx.Response.SetBodyRaw(b)
		}
	}
}

var largePaths = []string{"/file", "/relay", "/memory", "/stream"}

// A client that reads nothing keeps its connection, until another one needs the place.
func TestPausedReaderMakesRoom(t *testing.T) {
	s := start(t, Config{Handler: largeHandler(t, bigFile(t)), IdleTimeout: shortIdle, MaxConns: len(largePaths)})
	for _, path := range largePaths {
		dial(t, s.addr).send("GET " + path + " HTTP/1.1\r\nHost: h\r\n\r\n") // and never reads
	}
	eventually(t, "they were accepted", func() bool { return s.open() == len(largePaths) })
	dial(t, s.addr).send(get).read("GET").want(t, 503)
	eventually(t, "they are given up", func() bool {
		s.watch.Crowded() // clients that are refused come again
		return s.open() == 0
	})
}

// A client that pauses for many idle times gets everything.
func TestPausedReader(t *testing.T) {
	const pause = 300 * time.Millisecond
	s := start(t, Config{Handler: largeHandler(t, bigFile(t))}, func(s *Server) { s.watch = tcpwatch.New(pause / 30) })
	waiting := make(map[string]*client)
	for _, path := range largePaths {
		waiting[path] = dial(t, s.addr).send("GET " + path + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
	}
	<-time.After(pause)
	for path, c := range waiting {
		_ = c.SetDeadline(time.Now().Add(6 * deadline)) // the earlier responses have used the time since the dial
		resp, err := http.ReadResponse(c.br, nil)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		n, _ := io.CopyN(io.Discard, resp.Body, bigBytes-4)
		if end, err := io.ReadAll(resp.Body); err != nil || string(end) != "end!" {
			t.Errorf("%s: %d bytes of %d, %v", path, n+int64(len(end)), bigBytes, err)
		}
		resp.Body.Close()
	}
}

// Files must reach TCPConn.ReadFrom as *os.File. The kernel counts calls that write: with sendfile there are
// a few for every megabyte, with copying at least 32.
func TestFilesAreSentByTheKernel(t *testing.T) {
	s := start(t, Config{Handler: largeHandler(t, bigFile(t))})
	count := func(path string) int {
		c := dial(t, s.addr).send("GET " + path + " HTTP/1.1\r\nHost: h\r\nConnection: close\r\n\r\n")
		before := writeCalls(t)
		if n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{c.TCPConn}, make([]byte, 1<<20)); err != nil || n < bigBytes {
			t.Fatalf("%d bytes, %v", n, err)
		}
		return writeCalls(t) - before
	}
	sent, relayed, copied := count("/file"), count("/relay"), count("/stream")
	if max(sent, relayed) > copied/2 {
		t.Errorf("%d calls to send a file, %d for one that sends itself, %d to copy a stream", sent, relayed, copied)
	}
}

// writeCalls is the number of system calls of this process that wrote.
func writeCalls(t *testing.T) (n int) {
	t.Helper()
	text, err := os.ReadFile("/proc/self/io")
	if err != nil {
		t.Skip("the kernel does not count calls:", err)
	}
	_, rest, _ := strings.Cut(string(text), "syscw: ")
	if _, err := fmt.Sscan(rest, &n); err != nil {
		t.Fatal(err)
	}
	return n
}
