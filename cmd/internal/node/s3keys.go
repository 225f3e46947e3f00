package node

import (
	"context"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"time"

	"weed/client"
	"weed/filer"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/task/pause"
	"weed/s3"
	"weed/s3/access"
	"weed/s3/keyring"
)

// gatewayKeys are the keys that a gateway takes: those of its flags and its environment, and with the secret of the
// cluster those that the masters keep.
type gatewayKeys struct {
	s3.Users
	ring    *keyring.Ring         // nil for a filer with neither the secret nor keys
	secret  func() *secret.Secret // as it is now; nil without one, and the first key is then in a file
	client  *client.Client
	gateway *gateway
	out     io.Writer
	log     *slog.Logger
}

// Named implements s3.Names.
func (k *gatewayKeys) Named(name string) *access.Identity { return k.ring.Named(name) }

// stored returns the ring if it can read and change the records of the masters. Without the secret, the ring only follows revocations.
func (k *gatewayKeys) stored() *keyring.Ring {
	if k.secret == nil {
		return nil
	}
	return k.ring
}

// rights judge the clients of a filer by these keys; nil if it can't have any, so that it says what is missing.
func (k *gatewayKeys) rights() filer.Keys {
	if k.ring != nil {
		return s3.Rights{Users: k.Users}
	}
	return nil
}

// masterPatience is how long a master or a volume server waits for a master that stands still before it asks another one for keys.
const masterPatience = 2 * time.Second

// openKeys makes no connection yet. shared says that other gateways may serve the same buckets.
func (g *gateway) openKeys(shared bool, out io.Writer, logger *slog.Logger) (*gatewayKeys, error) {
	k := &gatewayKeys{gateway: g, out: out, log: logger}
	s, err := g.secret()
	if err != nil {
		return nil, err
	}
	proof := g.trust
	switch {
	case s == nil:
		// A file without keys may get some with a reload.
		if err := g.firstKey(shared, out, logger); err != nil || !g.keys.HasKeys() && g.keys.file == "" {
			return k, err
		}
	case g.trust == nil: // the masters of an open store want the secret for changes of keys, too
		proof, k.secret = trust.New(s, trust.Optional), func() *secret.Secret { return s }
	default:
		k.secret = g.trust.Secret
	}
	if k.client, err = client.New(client.Config{Masters: g.masters, DialTimeout: pause.Limit, Trust: proof, Store: g.cfg.Guard.Store().Send}); err != nil {
		return nil, err
	}
	k.ring = keyring.New(keyring.Config{Records: keyring.Records{Masters: k.client, Secret: s}, Current: k.secret, CurrentOwn: g.keys.current, Logger: logger})
	k.Users = k.ring
	return k, nil
}

// serve runs a gateway that knows the keys, or a filer that asks for them, and has it hear of changes.
func (k *gatewayKeys) serve(ctx context.Context, run func(context.Context) error) error {
	if k.ring == nil {
		return run(ctx)
	}
	defer func() { _ = k.client.Close() }()
	if k.gateway.serves {
		if err := k.begin(ctx); err != nil {
			if ctx.Err() != nil {
				return nil // told to stop before the masters were there
			}
			return err
		}
	}
	following, stop := context.WithCancel(ctx)
	var group sync.WaitGroup
	group.Go(func() { k.ring.Run(following) })
	defer group.Wait()
	defer stop()
	return run(ctx)
}

// begin waits for the masters. It takes over a key that lies in a file from before there was a secret.
func (k *gatewayKeys) begin(ctx context.Context) error {
	path := filepath.Join(k.gateway.dir, keyFile)
	old, found, err := s3.ReadKey(path)
	if err != nil {
		return err
	}
	var former *keyring.Key
	if found && k.secret != nil {
		former = &keyring.Key{AccessKey: old.AccessKey, Secret: old.Secret}
	}
	first, err := k.ring.Begin(ctx, former)
	switch {
	case err != nil:
		return err
	case former != nil:
		k.log.Info("the masters keep the key that was in a file", "file", path, "accessKey", old.AccessKey)
		return os.Remove(path)
	case first != nil:
		k.hand(s3.Key{AccessKey: first.AccessKey, Secret: first.Secret})
	}
	return nil
}

// handedFile is the name of the file in which a first key is handed over where nobody sees the terminal.
const handedFile = "s3.first-key"

// hand shows a first key, which the masters keep, to a person, or else leaves it in a file.
func (k *gatewayKeys) hand(key s3.Key) {
	const again = "weed key list -secrets"
	if w := k.gateway.welcome; w != nil {
		w.firstKey.Store(&key)
	}
	if k.gateway.welcome != nil || k.gateway.show(key, again+" shows it again", k.out) {
		k.log.Info("a first key for S3 clients was created", "accessKey", key.AccessKey)
		return
	}
	path := filepath.Join(k.gateway.dir, handedFile)
	if err := key.Save(path); err != nil { // it is not lost
		k.log.Warn("a first key for S3 clients was created, but not written to a file: a command shows it", "accessKey", key.AccessKey, "command", again, "err", err)
		return
	}
	k.log.Info("a first key for S3 clients was created: a command shows it, and a file has it", "accessKey", key.AccessKey, "command", again, "file", path)
}
