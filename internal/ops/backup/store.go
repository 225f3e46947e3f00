package backup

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
	// reportTime is enough for every running filer to report to a new leader.
	reportTime = 3 * wire.StoreReportInterval
	// startTime is how long a restore waits for the servers of a new cluster. People start the cluster and the restore in one go.
	startTime = 10 * time.Second
)

// remoteStore is a metadata store behind its filers and gateways. It implements raw.Store.
type remoteStore struct {
	cluster  *Cluster
	id       string // "" once a restore replaces it
	location string
	servers  []string
	turn     atomic.Uint32 // the server that is asked
}

func (s *remoteStore) server() string { return s.servers[int(s.turn.Load())%len(s.servers)] }

// Raw implements raw.Store. It tries the servers in turn while they fail. A refusal for good has the status 409.
func (s *remoteStore) Raw(ctx context.Context, r raw.Request) (response raw.Response, err error) {
	r.Store = s.id
	err = persist(ctx, patience, func() error {
		turn := s.turn.Load()
		response, err = s.cluster.callRaw(ctx, s.server(), &r)
		if statusOf(err) == http.StatusMisdirectedRequest {
			err = fmt.Errorf("%w: %s", client.ErrUnavailable, err.Error())
		}
		if isPassing(err) {
			s.turn.CompareAndSwap(turn, turn+1)
		}
		return err
	})
	if err != nil {
		err = fmt.Errorf("the metadata store %s: %w", s.location, err)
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
	err = c.send(ctx, request{method: http.MethodPost, server: server, path: wire.PathRawRows, body: &body, bytes: int64(body.Len())},
		func(in io.Reader) error { return gob.NewDecoder(in).Decode(&response) })
	return response, err
}

// stores returns all metadata stores of the cluster, except those in skip. Each of them has answered.
func (c *Cluster) stores(ctx context.Context, skip []string) (found []*remoteStore, err error) {
	err = persist(ctx, reportTime, func() error {
		found, err = c.findStores(ctx, skip)
		return err
	})
	return found, err
}

// storesToFill is stores for a restore. It returns at least one store.
func (c *Cluster) storesToFill(ctx context.Context) (found []*remoteStore, err error) {
	err = persist(ctx, startTime, func() error {
		if found, err = c.findStores(ctx, nil); err == nil && len(found) == 0 {
			return notYet{errors.New("the cluster has no metadata store for the names: start a filer or a gateway, or restore with -dir")}
		}
		return err
	})
	return found, err
}

// notYet is a failure that may pass. Its text does not say so.
type notYet struct{ error }

func (notYet) Is(kind error) bool { return kind == client.ErrUnavailable }

func (c *Cluster) findStores(ctx context.Context, skip []string) (found []*remoteStore, _ error) {
	known, err := c.client.Stores(ctx)
	if err == nil {
		err = c.checkFronts(ctx, known.Stores)
	}
	if err != nil {
		return nil, err
	}
	for _, id := range skip {
		if !slices.ContainsFunc(known.Stores, func(s wire.StoreStatus) bool { return s.ID == id }) {
			return nil, notYet{fmt.Errorf("there is no metadata store %q to skip: store.list in weed shell lists the stores", id)}
		}
	}
	for _, status := range known.Stores {
		if slices.Contains(skip, status.ID) {
			continue
		}
		s := &remoteStore{cluster: c, id: status.ID, location: fmt.Sprintf("%s (%s)", status.ID, status.Location), servers: status.UsedBy}
		err := errors.New("no filer or gateway runs with it")
		for i := 0; i < len(s.servers) && err != nil; i++ {
			s.turn.Store(uint32(i))
			_, err = c.callRaw(ctx, s.server(), &raw.Request{Op: raw.Locate, Store: s.id})
		}
		switch {
		case statusOf(err) == http.StatusMisdirectedRequest && !status.Known && isReplaced(known.Stores, s):
			continue // a restore has just replaced this empty store
		case statusOf(err) == http.StatusNotImplemented:
			return nil, fmt.Errorf("the metadata store %s has no snapshot, so its names would not match the blobs. "+
				"To back up all but these names, skip the store: -skipStores=%s", s.location, s.id)
		case isDenied(err):
			return nil, fmt.Errorf("the metadata store %s needs the cluster's secret, also in an open cluster: give the same -secretFile here and to %s, "+
				"with -secretOptional if other servers have no secret", s.location, s.server())
		case statusOf(err) >= http.StatusInternalServerError: // its server runs, so it is not lost
			return nil, notYet{fmt.Errorf("the metadata store %s fails: %w", s.location, err)}
		}
		if err != nil {
			return nil, notYet{fmt.Errorf("the metadata store %s is missing: %w. Start its server. If it is lost, run store.forget in weed shell", s.location, err)}
		}
		found = append(found, s)
	}
	return found, nil
}

// isReplaced reports whether the server of a store has reported another store, too.
func isReplaced(known []wire.StoreStatus, s *remoteStore) bool {
	return slices.ContainsFunc(known, func(other wire.StoreStatus) bool {
		return other.ID != s.id && slices.Contains(other.UsedBy, s.server())
	})
}

// checkFronts looks for a server whose store the masters do not know. That server has just started, or runs an earlier release.
func (c *Cluster) checkFronts(ctx context.Context, known []wire.StoreStatus) error {
	o, err := c.client.Overview(ctx)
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
			return notYet{fmt.Errorf("%s does not tell the masters which metadata store it uses: upgrade it", front)}
		}
	}
	return err
}
