package remote

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"weed/client"
	"weed/internal/meta/kv/raw"
	"weed/internal/wire"
)

const (
	// callTime bounds one request to a filer. After that the next filer is asked.
	callTime = 15 * time.Second
	// ReportTime is enough for every running filer to report to a new leader.
	ReportTime = 3 * wire.StoreReportInterval
	// StartTime is how long a restore waits for the servers of a new cluster. People start the cluster and the restore in one go.
	StartTime = 10 * time.Second
)

// Store is a metadata store behind its filers and gateways. It implements raw.Store.
type Store struct {
	cluster  *Cluster
	ID       string // "" once a restore replaces it
	Location string
	servers  []string
	turn     atomic.Uint32 // the server that is asked
}

// Server returns the filer or gateway that is asked now.
func (s *Store) Server() string { return s.servers[int(s.turn.Load())%len(s.servers)] }

// Get sends one request to Server.
func (s *Store) Get(ctx context.Context, path string, read func(io.Reader) error) error {
	return s.cluster.Send(ctx, Request{Method: http.MethodGet, Server: s.Server(), Path: path}, read)
}

// Post sends one request to Server. After a failure that may pass, the next request goes to another server.
func (s *Store) Post(ctx context.Context, path string, body io.Reader, bytes int64, read func(io.Reader) error) error {
	turn := s.turn.Load()
	err := s.cluster.Send(ctx, Request{Method: http.MethodPost, Server: s.Server(), Path: path, Body: body, Bytes: bytes}, read)
	if IsPassing(err) {
		s.turn.CompareAndSwap(turn, turn+1)
	}
	return err
}

// Raw implements raw.Store. It tries the servers in turn while they fail. A permanent refusal has the status 409.
func (s *Store) Raw(ctx context.Context, r raw.Request) (response raw.Response, err error) {
	r.Store = s.ID
	err = Persist(ctx, Patience, func() error {
		turn := s.turn.Load()
		response, err = s.cluster.callRaw(ctx, s.Server(), &r)
		if StatusOf(err) == http.StatusMisdirectedRequest {
			err = fmt.Errorf("%w: %s", client.ErrUnavailable, err.Error())
		}
		if IsPassing(err) {
			s.turn.CompareAndSwap(turn, turn+1)
		}
		return err
	})
	if err != nil {
		err = fmt.Errorf("the metadata store %s: %w", s.Location, err)
	}
	return response, err
}

func (c *Cluster) callRaw(ctx context.Context, server string, r *raw.Request) (response raw.Response, err error) {
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(r); err != nil {
		return response, err
	}
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	err = c.Send(ctx, Request{Method: http.MethodPost, Server: server, Path: wire.PathRawRows, Body: &body, Bytes: int64(body.Len())},
		func(in io.Reader) error { return gob.NewDecoder(in).Decode(&response) })
	return response, err
}

// Stores returns all metadata stores of the cluster, except those in skip. Each of them has answered.
func (c *Cluster) Stores(ctx context.Context, skip []string) (found []*Store, err error) {
	err = Persist(ctx, ReportTime, func() error {
		found, err = c.findStores(ctx, skip)
		return err
	})
	return found, err
}

// StoresToFill is Stores for a restore or an import. It returns at least one store.
func (c *Cluster) StoresToFill(ctx context.Context) (found []*Store, err error) {
	err = Persist(ctx, StartTime, func() error {
		if found, err = c.findStores(ctx, nil); err == nil && len(found) == 0 {
			return NotYet(errors.New("the cluster has no metadata store for the names: start a filer or a gateway"))
		}
		return err
	})
	return found, err
}

// NotYet marks a failure as one that may pass. Its text does not say so.
func NotYet(err error) error { return notYet{err} }

type notYet struct{ error }

func (notYet) Is(kind error) bool { return kind == client.ErrUnavailable }

func (c *Cluster) findStores(ctx context.Context, skip []string) (found []*Store, _ error) {
	known, err := c.Client.Stores(ctx)
	if err == nil {
		err = c.checkFronts(ctx, known.Stores)
	}
	if err != nil {
		return nil, err
	}
	for _, id := range skip {
		if !slices.ContainsFunc(known.Stores, func(s wire.StoreStatus) bool { return s.ID == id }) {
			return nil, NotYet(fmt.Errorf("there is no metadata store %q to skip: store.list in weed shell lists the stores", id))
		}
	}
	for _, status := range known.Stores {
		if slices.Contains(skip, status.ID) {
			continue
		}
		s := &Store{cluster: c, ID: status.ID, Location: fmt.Sprintf("%s (%s)", status.ID, status.Location), servers: status.UsedBy}
		err := errors.New("no filer or gateway runs with it")
		for i := 0; i < len(s.servers) && err != nil; i++ {
			s.turn.Store(uint32(i))
			_, err = c.callRaw(ctx, s.Server(), &raw.Request{Op: raw.Locate, Store: s.ID})
		}
		switch {
		case StatusOf(err) == http.StatusMisdirectedRequest && !status.Known && isReplaced(known.Stores, s):
			continue // a restore has just replaced this empty store
		case StatusOf(err) == http.StatusNotImplemented:
			return nil, fmt.Errorf("the metadata store %s has no snapshot, so its names would not match the blobs. "+
				"To back up all but these names, skip the store: -skipStores=%s", s.Location, s.ID)
		case IsDenied(err):
			return nil, fmt.Errorf("the metadata store %s needs the cluster's secret, also in an open cluster: give the same -secretFile here and to %s, "+
				"with -secretOptional if other servers have no secret. weed server keeps it as cluster.secret in its -dir, or on each of its -disks", s.Location, s.Server())
		case StatusOf(err) >= http.StatusInternalServerError: // its server runs, so it is not lost
			return nil, NotYet(fmt.Errorf("the metadata store %s fails: %w", s.Location, err))
		}
		if err != nil {
			return nil, NotYet(fmt.Errorf("the metadata store %s is missing: %w. Start its server. If it is lost, run store.forget in weed shell", s.Location, err))
		}
		found = append(found, s)
	}
	return found, nil
}

// isReplaced reports whether the server of a store has reported another store, too.
func isReplaced(known []wire.StoreStatus, s *Store) bool {
	return slices.ContainsFunc(known, func(other wire.StoreStatus) bool {
		return other.ID != s.ID && slices.Contains(other.UsedBy, s.Server())
	})
}

// checkFronts looks for a server whose store the masters do not know. That server has just started, or runs an earlier release.
func (c *Cluster) checkFronts(ctx context.Context, known []wire.StoreStatus) error {
	o, err := c.Client.Overview(ctx)
	fronts := o.Running(wire.RoleFiler)
	if len(known) == 0 { // a gateway beside a filer does not report its store itself
		fronts = append(fronts, o.Running(wire.RoleGateway)...)
	}
	for _, front := range fronts {
		if slices.ContainsFunc(known, func(s wire.StoreStatus) bool { return slices.Contains(s.UsedBy, front) }) {
			continue
		}
		if conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", front); err == nil { // otherwise it has died
			_ = conn.Close()
			return NotYet(fmt.Errorf("%s does not tell the masters which metadata store it uses: upgrade it. If it is not your server, close the store (-closed)", front))
		}
	}
	return err
}
