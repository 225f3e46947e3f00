package filer

import (
	"context"
	"errors"
	"net"
	"sync"

	"weed/filer/objects"
	"weed/internal/http/httpx"
)

// Filer is a Backend with a port for the HTTP API.
type Filer struct {
	backend *Backend
	ready   chan struct{} // closed when addr is known
	once    sync.Once
	addr    net.Addr
}

// New checks the configuration. It touches nothing: Run listens and works.
func New(cfg Config, deps Deps) (*Filer, error) {
	b, err := NewBackend(cfg, deps)
	if err != nil {
		return nil, err
	}
	if cfg.Bind == "" && deps.Listener == nil && !cfg.Headless {
		return nil, errors.Join(errors.New("no address to listen on is given"), b.close())
	}
	return &Filer{backend: b, ready: make(chan struct{})}, nil
}

// Run serves until ctx ends. Then it answers what is in flight and releases its claims. It closes the listener, but not the store.
func (f *Filer) Run(ctx context.Context) (err error) {
	b, ln := f.backend, f.backend.deps.Listener
	if ln == nil && b.cfg.Headless {
		return b.Run(ctx)
	}
	if ln == nil {
		if ln, err = httpx.Listen(b.cfg.Bind); err != nil {
			return errors.Join(err, b.close())
		}
	}
	f.once.Do(func() { f.addr = ln.Addr(); close(f.ready) })
	b.deps.Logger.Info("filer listens", "address", ln.Addr().String())

	// The backend outlives the last request.
	working, stop := context.WithCancel(context.WithoutCancel(ctx))
	done := make(chan error, 1)
	go func() { done <- b.Run(working) }()
	defer context.AfterFunc(ctx, b.stopServing)()
	err = b.api.Serve(ctx, ln)
	stop()
	return errors.Join(err, <-done)
}

// Addr returns the address that the filer listens on. It waits until Run listens, or ctx ends.
func (f *Filer) Addr(ctx context.Context) (net.Addr, error) {
	select {
	case <-f.ready:
		return f.addr, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// Buckets returns the S3 buckets of the filer's store. They work while the filer runs. Errors: store.ErrNoBuckets.
func (f *Filer) Buckets() (*objects.Buckets, error) { return f.backend.Buckets() }

// Sites returns what the S3 port needs for other sites. It works while the filer runs.
func (f *Filer) Sites() SitePort { return f.backend.Sites() }
