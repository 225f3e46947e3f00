// Package trust is how the servers and tools of a cluster know each other, and what else they derive from its secret.
//
// It owns certificates that only a holder of the secret can make, TLS with them on both sides, and the tokens with which
// clients write blobs. It refuses to know users: whoever holds the secret may do everything.
//
//	t, err := trust.Open("cluster.secret", trust.Required, logger)
//	conn, err := t.Dial(ctx, &net.Dialer{}, "10.0.0.1:9333", trust.HTTP)  // ErrOpen, ErrStranger
//	token := t.Sign(trust.Write, fid, 1, time.Minute)
//	who, err := t.Check(trust.Write, token, fid)                          // ErrToken
//
// # Certificates
//
// The secret gives an Ed25519 key (RFC 8032), which is that of an authority. Every process signs itself a certificate with
// it, for a key of its own, and believes certificates of that authority only. All are for the name Name, not for addresses: a
// server may move. They do not expire, so no clock matters; a secret is given up by another one. See docs/reference/security.md.
//
// # Tokens
//
// JSON Web Tokens (RFC 7519) with HS256, as SeaweedFS has them: fid, exp. Ours also have iat, sub, and n where they cover n
// blobs from fid on.
//
// A nil *Trust is that of a cluster without a secret: it dials without TLS.
package trust

import (
	"crypto/tls"
	"log/slog"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"weed/internal/security/secret"
)

// A Mode says what the secret is needed for.
type Mode int

const (
	// Required closes a cluster: who does not have the secret may do what is open to everybody.
	Required Mode = iota
	// Optional is for the time in which an open cluster gets a secret. Servers let everybody do everything, and Dial takes
	// servers without the secret.
	Optional
	// Recognised is for an open server whose secret has another purpose: tools that have it may use it. Other servers are
	// spoken to without it.
	Recognised
	// Encrypting is for an open server that takes TLS only. Its parts speak to each other with the secret.
	Encrypting
)

// Trust is what a process has from the secret of its cluster. All methods may be called concurrently.
type Trust struct {
	mode Mode
	path string // "" if the secret does not come from a file
	log  *slog.Logger
	now  func() time.Time
	open openServers

	foreign ForeignKeys

	current atomic.Pointer[derived]
	looked  atomic.Int64 // the second in which the file was last looked at

	mu     sync.Mutex // guards the rest
	stamp  stamp      // of what was read last
	failed bool       // the last read has failed
}

// derived is what comes from one content of the file.
type derived struct {
	server, client *tls.Config
	tokens         [len(purposes)]tokenKeys // by Use
	secret         *secret.Secret
}

// stamp tells one content of a file from another.
type stamp struct {
	changed time.Time
	size    int64
}

// New trusts who has the secret.
func New(s *secret.Secret, mode Mode) *Trust {
	t := &Trust{mode: mode, log: slog.New(slog.DiscardHandler), now: time.Now}
	t.current.Store(derive(s))
	return t
}

// Open is New with the secret in a file, which is read again when it changes. Errors are those of secret.Read.
func Open(path string, mode Mode, log *slog.Logger) (*Trust, error) {
	at := stampOf(path)
	s, err := secret.Read(path)
	if err != nil {
		return nil, err
	}
	t := New(s, mode)
	t.path, t.log, t.stamp = path, log, at
	return t, nil
}

// Secret returns the secret as it is now. The pointer stays the same until its file changes.
func (t *Trust) Secret() *secret.Secret { return t.get().secret }

// LastSecret is Secret without a look at the file, whose disk may hang.
func (t *Trust) LastSecret() *secret.Secret { return t.current.Load().secret }

// Closed reports whether those without the secret are kept out.
func (t *Trust) Closed() bool { return t != nil && t.mode == Required }

// Outgoing returns the trust to speak to other servers with: none if this secret is only Recognised.
func (t *Trust) Outgoing() *Trust {
	if t == nil || t.mode == Recognised {
		return nil
	}
	return t
}

func derive(s *secret.Secret) *derived {
	d := &derived{secret: s}
	d.server, d.client = tlsConfigs(s)
	for use, purpose := range purposes {
		d.tokens[use] = newTokenKeys(s, purpose)
	}
	return d
}

// get returns what is derived from the file as it is now, give or take a second.
func (t *Trust) get() *derived { return t.at(t.now()) }

// at is get for a caller that has read the clock.
func (t *Trust) at(now time.Time) *derived {
	if t.path != "" {
		if second, last := now.Unix(), t.looked.Load(); second != last && t.looked.CompareAndSwap(last, second) {
			t.refresh()
		}
	}
	return t.current.Load()
}

// refresh reads the file if it has changed, or if the last read has failed. What can't be read changes nothing: the servers go on.
func (t *Trust) refresh() {
	t.mu.Lock()
	defer t.mu.Unlock()
	now := stampOf(t.path)
	changed := now != t.stamp
	// The cause of a failure can end without a new stamp, as with chmod or chown.
	if !changed && !t.failed {
		return
	}
	s, err := secret.Read(t.path)
	if t.stamp, t.failed = now, err != nil; t.failed {
		if changed {
			t.log.Error("the secret of the cluster stays as it was: its file can't be read", "file", t.path, "err", err)
		}
		return
	}
	t.current.Store(derive(s))
	t.log.Info("the file with the secret of the cluster was read again", "file", t.path, "signs", s.ID(), "accepted", len(s.All()))
}

func stampOf(path string) stamp {
	info, err := os.Stat(path)
	if err != nil {
		return stamp{}
	}
	return stamp{info.ModTime(), info.Size()}
}
