// Package redis keeps the filer's tree in a Redis server, which several filers may share.
//
// It owns the keys below one prefix. Each operation is one script, which Redis runs alone from the root of the tree to
// the record. Nothing is sent twice: what was in flight when the connection broke is store.ErrUnavailable. A change is
// as durable as the server makes it; with appendonly yes and appendfsync always, it is when it is answered.
//
// # Layout
//
//	format     the version of this layout: 1; 2 once files have become objects of S3 buckets; 3 once a bucket is extended. Others are refused
//	seq        the last version or directory id
//	moves      number of renames
//	h:ID       a directory's records: name, "d" or "f", version ":" id (of directories) ":" value
//	n:ID       their names in order
//	removed    ids of directories that are still to be swept
//	drops      number ":" fid, by number; dropseq is the last
//	claims     ID and JSON; used:ID has a bit for each fid
//	settings   name, version ":" value
//	fence      the fence of a migration. While it exists, the keys that common.lua calls roots are at fenced:KEY
//
// The root's id is 1. S3 buckets have keys of their own, which programs that know nothing of them leave alone:
//
//	s3:buckets    name, version ":" id ":" value; s3:names has the names in order. FENCE of buckets.lua begins an extended bucket
//	s3:h:ID:SET   the rows of a set: name (store.Name.Text), version ":" head
//	s3:b:ID:SET   the bodies of those that have one
//	s3:n:ID:SET   their names in order
//	s3:u:ID       of a counted bucket: objects, bytes, and done once all rows are counted
//	s3:z:ID:SET   of a counted bucket: name, size
//	s3:removed    runs of rows that are still to be swept (MessagePack: bucket's id, set, from, to)
//	s3:queues     the event queues: name, version ":" limit ":" 1 if a full queue refuses changes or else 0 ":" value
//	s3:leases     their leases: name, version ":" value
//	s3:q:NAME     the events of a queue: id ":" value, by id
//	s3:qc:NAME    its counters: delivered, dropped
//
//	s, err := redis.Open(ctx, redis.Config{Addr: "localhost:6379"}, store.Options{FIDs: filer.FIDs})
package redis

import (
	"cmp"
	"context"
	"crypto/tls"
	_ "embed" // the script
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gomodule/redigo/redis"

	"weed/filer/store"
	"weed/internal/meta/fence"
)

// layout is that of a new tree, layoutS3 that of one in which chunks of files have become those of objects.
// layoutExtended has a bucket with versions, locks, lifecycle rules or a quota.
const (
	layout         = "1"
	layoutS3       = "2"
	layoutExtended = "3"
	layoutFenced   = "filer.migrate fenced" // older releases print 20 bytes of it
)

// DefaultPrefix is that of a Config without one.
const DefaultPrefix = "weed:"

//go:embed common.lua
var common string

//go:embed ops.lua
var operations string

//go:embed buckets.lua
var bucketOperations string

// The scripts make the names of their keys.
var (
	script       = redis.NewScript(0, common+operations)
	bucketScript = redis.NewScript(0, common+bucketOperations)
)

// Config says where the tree is.
type Config struct {
	Addr     string // host:port
	Username string // of Redis' access control list; "" is its default user
	Password string // "" for none
	Database int
	Prefix   string      // of all keys; "" is DefaultPrefix
	TLS      *tls.Config // nil for a connection that is not encrypted
}

// Store is a store.Store on a Redis server.
type Store struct {
	prefix string
	opts   store.Options
	pool   redis.Pool
	broke  atomic.Int64  // when a connection last broke, in Unix nanoseconds
	epoch  atomic.Uint64 // grows when a server refuses writes; connections of earlier epochs are closed
	mu     sync.RWMutex  // held for reading by calls, for writing by Close
	closed bool
}

var _ store.Store = (*Store)(nil)

// Open connects to the server, which has to answer, and to keep no tree of another layout.
func Open(ctx context.Context, cfg Config, opts store.Options) (*Store, error) {
	if cfg.Prefix == "" {
		cfg.Prefix = DefaultPrefix
	}
	s := &Store{prefix: cfg.Prefix, opts: opts}
	s.connect(cfg)
	if err := s.checkLayout(ctx); err != nil {
		return nil, errors.Join(fmt.Errorf("redis at %s: %w", cfg.Addr, err), s.Close())
	}
	return s, nil
}

// checkLayout writes the version of the layout where there is none yet, and compares it.
func (s *Store) checkLayout(ctx context.Context) error {
	key := s.prefix + "format"
	got, err := redis.String(s.do(ctx, "GET", key))
	if errors.Is(err, redis.ErrNil) {
		if _, err = s.do(ctx, "SETNX", key, layout); err == nil {
			got, err = redis.String(s.do(ctx, "GET", key))
		}
	}
	switch {
	case err != nil:
		return err
	case got == layoutFenced: // every script checks the fence
	case got != layout && got != layoutS3 && got != layoutExtended:
		return fmt.Errorf("the tree at %q has layout %.20q, and this program knows %s to %s: use the release that wrote it", s.prefix, got, layout, layoutExtended)
	}
	return nil
}

var kinds = map[string]error{
	"notfound": store.ErrNotFound, "noparent": store.ErrNoParent, "notdir": store.ErrNotDirectory, "isdir": store.ErrIsDirectory,
	"notempty": store.ErrNotEmpty, "conflict": store.ErrConflict, "itself": store.ErrIntoItself, "lost": store.ErrClaimLost,
	"nobucket": store.ErrNoBucket, "bucketnotempty": store.ErrBucketNotEmpty, "inbucket": store.ErrInBucket, "intree": store.ErrInTree,
	"quota": store.ErrQuota, "notcounted": store.ErrNotCounted, "queuefull": store.ErrQueueFull,
	"changed": fence.ErrChanged,
	"exists":  errors.New("a reservation with this ID exists already"),
	"evicted": errors.New("the Redis server has evicted records: set its maxmemory-policy to noeviction, and restore a backup"),
}

// run carries out one operation on the tree and returns what it answers.
func (s *Store) run(ctx context.Context, op, subject string, args ...any) ([]any, error) {
	return s.runScript(ctx, script, op, subject, args...)
}

func (s *Store) runScript(ctx context.Context, script *redis.Script, op, subject string, args ...any) ([]any, error) {
	if token := fence.Token(ctx); token != "" {
		op += ":" + token
	}
	answer, err := redis.Values(s.call(ctx, func(ctx context.Context, conn redis.Conn) (any, error) {
		// A server that doesn't know the script yet says so, and only then gets its text.
		return script.DoContext(ctx, conn, append([]any{s.prefix, op}, args...)...)
	}))
	if err != nil {
		return nil, err
	}
	for i, part := range answer {
		if text, ok := part.([]byte); ok {
			answer[i] = string(text)
		}
	}
	if len(answer) == 0 {
		return nil, fmt.Errorf("%w: empty response", store.ErrUnavailable)
	}
	if kind, _ := answer[0].(string); kind == "fenced" {
		return nil, refusal(ctx, answer[1].(string))
	} else if kind != "" {
		return nil, fmt.Errorf("%s: %w", subject, kinds[kind])
	}
	return answer[1:], nil
}

// Ping implements store.Store. It writes, because a server that refuses writes still answers PING.
func (s *Store) Ping(ctx context.Context) error {
	f, err := s.Fence(ctx)
	if err == nil {
		_, err = s.do(ctx, "DEL", s.noKey())
	}
	return cmp.Or(err, f.Admit(fence.Token(ctx), false))
}

// noKey returns a key that never exists. Deleting it counts as a write, but is neither logged nor sent to replicas.
func (s *Store) noKey() string { return s.prefix + "none" }

// Close implements store.Store.
func (s *Store) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil
	}
	s.closed = true
	return s.pool.Close()
}

func number(n uint64) string { return strconv.FormatUint(n, 10) }

func flag(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

// versionOf reads the version that a change answers.
func versionOf(answer []any, err error) (store.Version, error) {
	if err != nil {
		return 0, err
	}
	text, _ := answer[0].(string)
	n, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%w: version %q", store.ErrUnavailable, text)
	}
	return store.Version(n), nil
}

// parse reads a record as it is kept.
func parse(name, raw string) (store.Record, error) {
	head, rest, ok := strings.Cut(raw, ":")
	_, value, more := strings.Cut(rest, ":")
	if !ok || !more || head == "" {
		return store.Record{}, fmt.Errorf("record %q is damaged", name)
	}
	n, err := strconv.ParseUint(head[1:], 10, 64)
	return store.Record{Name: name, Dir: head[0] == 'd', Version: store.Version(n), Value: []byte(value)}, err
}

func withEffects(args []any, e store.Effects) []any {
	args = append(args, len(e.Drops))
	for _, fid := range e.Drops {
		args = append(args, fid)
	}
	args = append(args, len(e.Uses))
	for _, u := range e.Uses {
		args = append(args, u.Claim, u.Index)
	}
	return args
}
