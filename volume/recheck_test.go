package volume

import (
	"bufio"
	"bytes"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/wire"
	"weed/storage"
)

func TestDownloadBreaksOffIfItsBytesChange(t *testing.T) {
	const size = 32 << 20 // more than the sockets hold
	dir, content := t.TempDir(), noise(size, 1)
	n := start(t, func(c *Config) {
		c.Dirs, c.FileSizeLimitBytes = []storage.Directory{{Path: dir, MaxVolumes: 7}}, 2*size
	})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	n.put(fid, content)
	response, err := http.Get("http://" + n.addr + fid)
	must(err)
	defer response.Body.Close()
	var ctx fasthttp.RequestCtx
	ctx.Request.SetRequestURI(fid)
	n.handle(&ctx)
	local, _ := n.both()
	var inProcess [2]*client.Download
	for i := range inProcess {
		inProcess[i], err = local.Download(t.Context(), fid[1:], client.DownloadOptions{BytesOnly: true})
		must(err)
		defer inProcess[i].Close()
	}
	sink, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer sink.Close()
	to, err := net.Dial("tcp", sink.Addr().String())
	must(err)
	defer to.Close()
	from, err := sink.Accept()
	must(err)
	defer from.Close()
	go func() { _, _ = io.Copy(io.Discard, from) }()

	flip(t, filepath.Join(dir, "3.dat"), content)
	for way, finish := range map[string]func() (int64, error){
		"HTTP":    func() (int64, error) { return io.Copy(io.Discard, response.Body) },
		"read":    func() (int64, error) { return io.Copy(io.Discard, inProcess[0]) },
		"relayed": func() (int64, error) { return inProcess[1].Relay(to.(*net.TCPConn), size) },
		"buffered, as for TLS": func() (int64, error) {
			var sent bytes.Buffer
			err := ctx.Response.Write(bufio.NewWriter(struct{ io.Writer }{&sent}))
			_, body, _ := bytes.Cut(sent.Bytes(), []byte("\r\n\r\n"))
			return int64(len(body)), err
		},
	} {
		if got, err := finish(); err == nil || size-got != wire.RecheckBytes {
			t.Errorf("%s: the download lacks %d bytes, and ends with %v", way, size-got, err)
		}
	}
	if v, _ := n.node.Store.Volume(3); n.scrub.CountDamaged(v) != 1 {
		t.Error("the damage is not reported")
	}
}

// A server may die between any two writes. That must not look like damage, or gateways would not go on with another copy.
func TestSoundDownloadNeverPausesAtTheMarkOfDamage(t *testing.T) {
	const size = 2 * wire.RecheckBytes
	n := start(t, nil)
	n.put(fid, noise(size, 1))
	local, _ := n.both()
	d, err := local.Download(t.Context(), fid[1:], client.DownloadOptions{BytesOnly: true})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if got, err := d.Read(make([]byte, size)); err != nil || size-got != wire.RecheckBytes+1 {
		t.Errorf("the check comes %d bytes before the end: %v", size-got, err)
	}
}
