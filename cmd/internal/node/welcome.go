package node

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/cmd/internal/cli"
	"weed/internal/cluster/clusterid"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/master"
	"weed/s3"
	"weed/volume"
)

// A welcome is the few lines with which `weed server` ends its start: in a terminal with advice, and otherwise as one line of the log.
type welcome struct {
	master, volume, filer, s3 endpoint // the last two may be off
	trust                     *trust.Trust
	pin                       *clusterid.Pin // of the filer and the gateway
	closed                    bool           // clients need a key for everything
	exposed                   bool           // other machines need no key, except for S3
	secretFile                string         // "" if the shell finds the secret without a flag
	ownKeys                   bool           // the environment or -s3.config has keys

	firstKey atomic.Pointer[s3.Key] // set if this start has created it
}

// An endpoint is a port of this process. Its address is "" if the server is off.
type endpoint struct {
	address string
	tls     bool
}

func (e endpoint) url() string {
	if e.tls {
		return "https://" + e.address
	}
	return "http://" + e.address
}

// newWelcome describes the servers of a process whose first directory is dir.
func newWelcome(n node, m *master.Config, v *volume.Config, filerBind string, g *gateway, dir string) *welcome {
	w := &welcome{trust: n.guard.Peers(), pin: &n.pins.front, closed: n.guard.Closed(), exposed: n.isExposed(), secretFile: n.secret.path(), ownKeys: g.keys.HasKeys(),
		master: endpoint{reachable(m.Bind), n.tls["master"] != nil}, volume: endpoint{reachable(v.Bind), n.tls["volume"] != nil}}
	if !g.alone {
		w.filer = endpoint{reachable(filerBind), n.tls["filer"] != nil}
	}
	if g.serves {
		w.s3 = endpoint{reachable(g.cfg.Bind), g.cfg.TLS != nil}
	}
	if own := filepath.Join(dir, secretName); w.secretFile == "" && os.Getenv(secretVariable) == "" && own != usualSecret {
		w.secretFile = own
	}
	return w
}

// during calls announce as soon as the servers that run starts are ready.
func (w *welcome) during(ctx context.Context, announce func(), run func() error) error {
	if w == nil {
		return run()
	}
	ctx, cancel := context.WithCancel(ctx)
	var printing sync.WaitGroup
	defer printing.Wait()
	defer cancel()
	printing.Go(func() {
		if w.await(ctx) {
			announce()
		}
	})
	return run()
}

// await reports whether the servers have become ready.
func (w *welcome) await(ctx context.Context) bool {
	c, err := client.New(client.Config{Trust: w.trust, RetryWait: -1})
	if err != nil {
		return false
	}
	defer func() { _ = c.Close() }()
	listens := func(e endpoint) bool { // enough for a gateway, which listens when it has its keys
		if e.address == "" {
			return true
		}
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", e.address)
		return err == nil && conn.Close() == nil
	}
	for pause.For(ctx, 200*time.Millisecond) {
		if c.GetJSON(ctx, w.volume.address, "/readyz", nil) == nil && listens(w.filer) && listens(w.s3) && w.pin.Refusal() == "" {
			return w.pin.AwaitConfirmation(ctx) == nil
		}
	}
	return false
}

func (w *welcome) log(logger *slog.Logger) {
	logger = logger.With("console", w.master.url()+"/ui/")
	if w.s3.address != "" {
		logger = logger.With("s3", w.s3.url())
	}
	if w.filer.address != "" {
		logger = logger.With("files", w.filer.url())
	}
	logger.Info("weed is ready")
}

func (w *welcome) text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nweed is ready. Ctrl-C stops it.\n\n  Console  %s/ui/\n", w.master.url())
	if w.s3.address != "" {
		fmt.Fprintf(&b, "  S3       %s\n", w.s3.url())
	}
	if w.filer.address != "" {
		fmt.Fprintf(&b, "  Files    %s\n", w.filer.url())
	}
	fmt.Fprintf(&b, "  Blobs    %s (master), %s (volumes)\n\n", w.master.url(), w.volume.url())

	if w.exposed && w.s3.address != "" { // these lines are printed only to a terminal
		b.WriteString("\x1b[31mThe S3 keys do not protect this store: anyone who can reach its other ports may read and delete all objects.\n" +
			"Start it with -closed. If it is meant to be open, -open turns this warning off.\x1b[0m\n\n")
	}
	// The flags keep the commands right while another store runs on this machine.
	weed, store := cli.ForShell(os.Args[0]), " -master="+w.master.address
	if w.secretFile != "" {
		store += " -secretFile=" + cli.ForShell(w.secretFile)
	}
	const try = "Try in another terminal:\n  "
	listKeys := weed + " key list -secrets" + store
	switch key := w.firstKey.Load(); {
	case w.s3.address == "" && w.closed:
		fmt.Fprintf(&b, try+"%s status%s\n\nFor S3, start the server with -s3.\n", weed, store)
	case w.s3.address == "":
		fmt.Fprintf(&b, try+"echo hello | curl -F file=@- %s/submit\n\nFor S3, start the server with -s3.\n", w.master.url())
	case key != nil:
		fmt.Fprintf(&b, try+"export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s\n  aws --endpoint-url %s s3 mb s3://photos\n\n"+
			"This command shows the key again:\n  %s\n", key.AccessKey, key.Secret, w.s3.url(), listKeys)
	case w.ownKeys:
		fmt.Fprintf(&b, "S3 accepts the keys from this server's environment or -s3.config.\n"+try+"aws --endpoint-url %s s3 ls\n", w.s3.url())
	default:
		fmt.Fprintf(&b, "This command shows the S3 keys:\n  %s\n\nPut a key into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, and try:\n"+
			"  aws --endpoint-url %s s3 ls\n", listKeys, w.s3.url())
	}
	return b.String() + "\n"
}
