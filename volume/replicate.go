package volume

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/httpx"
	"weed/internal/outage"
	"weed/internal/trust"
	"weed/internal/wire"
	"weed/replica"
	"weed/replica/link"
	"weed/replication"
	"weed/storage"
	"weed/volume/configure"
)

// serveVolumes gives the volumes of a store their writers, and takes up the server's part in the groups of those that have other
// copies.
func (s *Server) serveVolumes(store *storage.Store) error {
	self := replication.Server(s.self.Name)
	s.links = link.New(link.Config{Self: self, Source: logSource{s}, Handler: frames{s}, Dial: s.dial, Logger: s.cfg.Logger})
	s.store = replica.NewSet(store, replica.Config{
		Self: self, Life: s.nextLife(store), Links: s.links, Masters: configurator{s, configure.New(s.reporting)}, Logger: s.cfg.Logger,
		Lease: s.cfg.Lease, Changed: func(blob.VolumeID) { s.beat.kick() },
	})
	return s.store.Rejoin()
}

// addressOf returns the host:port of another server, which configurations call by its name.
func (s *Server) addressOf(server replication.Server) string {
	if address, moved := s.places.Load().Addresses[string(server)]; moved {
		return address
	}
	return string(server)
}

func (s *Server) dial(ctx context.Context, server string) (net.Conn, error) {
	select {
	case <-s.beat.judged:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return s.cfg.Guard.Peers().Dial(ctx, &net.Dialer{}, s.addressOf(replication.Server(server)), trust.HTTP)
}

// logSource reads the bytes that are shipped.
type logSource struct{ s *Server }

func (l logSource) ReadLog(id blob.VolumeID, offset int64, p []byte, of *replication.Origin) (int, error) {
	v, ok := l.s.store.Volume(id)
	if !ok {
		return 0, storage.ErrNoVolume
	}
	return v.ReadLogOf(offset, p, of)
}

// frames takes what other servers send.
type frames struct{ s *Server }

func (f frames) Receive(from replication.Server, frame link.Frame) {
	if frame.Lease == nil && frame.Message.Kind == replication.MsgSync && f.s.store.Member(frame.Volume) == nil {
		f.s.joinGroup(frame.Volume)
	}
	f.s.store.Receive(from, frame)
}

func (f frames) Flush(from replication.Server) { f.s.store.Flush(from) }

// joinGroup makes a volume a replicated one, because its primary wants to bring it to its log.
func (s *Server) joinGroup(id blob.VolumeID) {
	v, ok := s.store.Volume(id)
	if !ok {
		return
	}
	if _, err := s.store.Join(v, nil); err != nil {
		s.cfg.Logger.Error("volume can't be replicated", "volume", id, "err", err)
	}
}

// configurator asks the masters.
type configurator struct {
	s     *Server
	asker *configure.Asker
}

var notConfigured = outage.Kind{Began: "masters did not change who holds a volume: it is tried again", Over: "masters change who holds volumes again"}

func (c configurator) Configure(ctx context.Context, id blob.VolumeID, config replication.Config) (replication.Config, error) {
	wish := wireConfig(id, config)
	wish.By = c.s.self.Name
	inForce, err := c.asker.Ask(ctx, c.s.beat.leader(), wish)
	if !errors.Is(err, context.Canceled) {
		c.s.troubles.Note(&notConfigured, nil, err, "volume", id, "epoch", config.Epoch)
	}
	return configOf(inForce), err
}

func wireConfig(id blob.VolumeID, c replication.Config) wire.VolumeConfig {
	w := wire.VolumeConfig{ID: uint32(id), Epoch: c.Epoch, Primary: string(c.Primary), Copies: c.Copies}
	for _, m := range c.Members {
		w.Members = append(w.Members, string(m))
	}
	return w
}

func configOf(w wire.VolumeConfig) replication.Config {
	c := replication.Config{Epoch: w.Epoch, Primary: replication.Server(w.Primary), Copies: w.Copies}
	for _, m := range w.Members {
		c.Members = append(c.Members, replication.Server(m))
	}
	return c
}

// configured takes a configuration that the master has on record. A volume of one copy, which is here, needs no
// group.
func (s *Server) configured(w wire.VolumeConfig) {
	id, c := blob.VolumeID(w.ID), configOf(w)
	self := replication.Server(s.self.Name)
	r := s.store.Member(id)
	if r == nil {
		if c.Copies <= 1 && len(c.Members) == 1 && c.Primary == self {
			if v, ok := s.store.Volume(id); ok && v.SetRecord(c) {
				s.beat.kick() // until the master hears of it, nothing is assigned to the volume
			}
			return
		}
		s.joinGroup(id)
		if r = s.store.Member(id); r == nil {
			return
		}
	}
	r.Configured(c)
}

// epochOf returns what the masters are told of a copy's standing.
func (s *Server) epochOf(id blob.VolumeID) (epoch, wholeIn uint64, inSync bool) {
	if r := s.store.Member(id); r != nil {
		status := r.Status()
		return status.Config.Epoch, status.WholeIn, status.InSync
	}
	if v, ok := s.store.Volume(id); ok {
		epoch = v.Record().Epoch
	}
	return epoch, 0, true
}

// getReplicate begins a connection on which another server sends.
func (s *Server) getReplicate(ctx *fasthttp.RequestCtx) {
	h := &ctx.Request.Header
	from, err := s.links.Accept(string(h.Peek(fasthttp.HeaderUpgrade)), string(ctx.Host()), string(h.Peek(fasthttp.HeaderFrom)))
	if err != nil {
		httpx.Error(ctx, fasthttp.StatusBadRequest, err.Error())
		return
	}
	httpx.Hijack(ctx, link.Protocol, func(conn net.Conn) {
		if err := s.links.Serve(conn, from); err != nil && !errors.Is(err, link.ErrReplaced) && !errors.Is(err, link.ErrClosed) {
			s.cfg.Logger.Warn("replication connection ended", "from", from, "err", err)
		}
	})
}

// postCopies carries out an order to change who holds a volume.
func (s *Server) postCopies(ctx *fasthttp.RequestCtx) {
	var order wire.ChangeCopies
	if err := s.readOrder(ctx, &order); err != nil {
		s.fail(ctx, err)
		return
	}
	id := blob.VolumeID(order.ID)
	v, err := s.volume(id)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	if order.Add != "" {
		if p, err := s.prepare(v, replication.Server(order.Add), order.Compare); err != nil {
			s.fail(ctx, err)
			return
		} else if p != nil { // the master waits as long as this number grows
			httpx.JSON(ctx, fasthttp.StatusOK, &wire.ReplicationStatus{Length: v.SizeBytes(), Learners: map[string]int64{order.Add: p.progress.Load()}})
			return
		}
	}
	r := s.store.Member(id)
	if config := v.Record(); r == nil && config.Epoch > 0 {
		if r, err = s.store.Join(v, &config); err != nil {
			s.fail(ctx, err)
			return
		}
	}
	if r == nil {
		s.fail(ctx, replication.ErrNotPrimary)
		return
	}
	err = r.Change(replication.Server(order.Add), replication.Server(order.Forget), replication.Server(order.Drop), replication.Server(order.Lead))
	if err != nil {
		s.fail(ctx, err)
		return
	}
	s.answerReplication(ctx, id)
}

// getReplication tells how a copy stands.
func (s *Server) getReplication(ctx *fasthttp.RequestCtx) {
	id, err := ctx.QueryArgs().GetUint("volumeId")
	if err != nil {
		s.fail(ctx, fmt.Errorf("%w volumeId: give the number of a volume", errParameter))
		return
	}
	s.answerReplication(ctx, blob.VolumeID(id))
}

var roleNames = map[replication.Role]string{replication.Primary: "primary", replication.Follower: "follower", replication.Outside: "outside"}

func (s *Server) answerReplication(ctx *fasthttp.RequestCtx, id blob.VolumeID) {
	v, err := s.volume(id)
	if err != nil {
		s.fail(ctx, err)
		return
	}
	length, of := extentOf(v)
	answer := wire.ReplicationStatus{VolumeConfig: wire.VolumeConfig{ID: uint32(id)}, Role: roleNames[replication.Primary], InSync: true,
		Length: length, Committed: length, Generation: of}
	if r := s.store.Member(id); r != nil {
		status := r.Look()
		answer.VolumeConfig = wireConfig(id, status.Config)
		answer.Role, answer.InSync = roleNames[status.Role], status.InSync
		answer.Length, answer.Committed = lengthIn(status), committedIn(status)
		answer.Generation = generation(storage.Origin(status.Origin))
		for _, l := range status.Learners {
			if answer.Learners == nil {
				answer.Learners = map[string]int64{}
			}
			answer.Learners[string(l.Server)] = max(l.Length-status.Origin.Skipped, 0)
		}
	} else if c := v.Record(); c.Epoch > 0 {
		answer.VolumeConfig = wireConfig(id, c)
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &answer)
}

const (
	// readPatience bounds how long a read waits for a copy to be sure of itself: a lease and what it takes to
	// leave a dead server out.
	readPatience = 5 * time.Second
	// passTimeout bounds a write that is passed on, which the primary answers before.
	passTimeout = 15 * time.Second
)

// notPassedOn are the headers of a request that are not passed on: those of the connection.
var notPassedOn = map[string]bool{
	fasthttp.HeaderHost: true, fasthttp.HeaderConnection: true, fasthttp.HeaderContentLength: true,
	fasthttp.HeaderTransferEncoding: true, fasthttp.HeaderExpect: true, fasthttp.HeaderTE: true, fasthttp.HeaderUpgrade: true,
	fasthttp.HeaderContentType: true, "Keep-Alive": true, wire.HeaderCaller: true,
}

// passedOn returns a request as it goes on to another server, without body.
func (s *Server) passedOn(ctx *fasthttp.RequestCtx) client.Request {
	r := client.Request{
		Method: string(ctx.Method()), Path: string(ctx.RequestURI()), Header: []client.Field{{Name: wire.HeaderPassedOn, Value: "1"}},
	}
	for name, value := range ctx.Request.Header.All() {
		if !notPassedOn[string(name)] {
			r.Header = append(r.Header, client.Field{Name: string(name), Value: string(value)})
		}
	}
	if g := s.cfg.Guard; g.Closed() && !httpx.IsRead(ctx) { // for the audit log of the other server, which sees only our secret
		r.Header = append(r.Header, client.Field{Name: wire.HeaderCaller, Value: url.QueryEscape(g.Caller(ctx).Name)})
	}
	return r
}

var primarySilent = outage.Kind{Began: "the primary of a volume did not answer", Over: "the primary of a volume answers again"}

// passOn has the primary of a volume answer a write. It returns false if that is this server.
func (s *Server) passOn(ctx *fasthttp.RequestCtx, id blob.VolumeID, body []byte) bool {
	r := s.store.Member(id)
	if r == nil || s.leads(id) {
		return false
	}
	if r.Status().Config.Primary == "" || len(ctx.Request.Header.Peek(wire.HeaderPassedOn)) > 0 {
		s.fail(ctx, replication.ErrNotPrimary)
		return true
	}
	request := s.passedOn(ctx)
	request.Body, request.ContentType = body, string(ctx.Request.Header.ContentType())
	request.AnswerField = func(name, value []byte) {
		switch string(name) {
		case fasthttp.HeaderETag, fasthttp.HeaderRetryAfter, fasthttp.HeaderAcceptEncoding:
			ctx.Response.Header.SetBytesKV(name, value)
		}
	}
	request.Header = append(request.Header, client.Field{Name: wire.HeaderWhileConnected, Value: "1"})
	within, cancel := context.WithTimeout(context.Background(), passTimeout)
	defer cancel()
	for {
		status := r.Status()
		request.Host = s.addressOf(status.Config.Primary)
		attempt, end := r.WhileMember(within, status.Config.Primary)
		code, answer, err := s.client.Forward(attempt, &request, nil)
		end()
		if err == nil {
			if s.troubles.Any() {
				s.troubles.Note(&primarySilent, request.Host, nil, "primary", request.Host)
			}
			answerJSON(ctx, code, answer)
			return true
		}
		s.troubles.Note(&primarySilent, request.Host, err, "primary", request.Host, "volume", id)
		switch reached := !errors.Is(err, client.ErrNotReached); {
		case reached:
			// It is not sent again: it may be committed, and would then land on top of a newer write. A primary that stood
			// still and reads it only now finds the connection closed, and appends nothing.
			s.fail(ctx, storage.ErrOutcomeUnknown)
			return true
		case !r.AwaitEpoch(status.Config.Epoch+1, readPatience): // that it is dead is about to be noticed
			s.fail(ctx, replication.ErrNotPrimary)
			return true
		case s.leads(id):
			return false
		}
	}
}

// current waits until a look at a key that follows finds all that was acknowledged before: the copy is in touch with
// the others, and what it does not know to be committed is settled. The order of the two matters. The error is
// storage.ErrWait.
func (s *Server) current(r *replica.Member, v *replica.Volume, key blob.Key) error {
	switch {
	case r == nil:
		return nil
	case !r.Readable() && !r.Await(readPatience):
		return storage.ErrWait
	}
	return v.Settled(key, readPatience)
}

// sureOf returns the volume of a blob if it is here and may be read at once.
func (s *Server) sureOf(id blob.FileID) (*replica.Volume, bool) {
	v, ok := s.store.Volume(id.Volume)
	if r := s.store.Member(id.Volume); ok && r != nil {
		ok = r.Readable() && v.Settled(id.Key, 0) == nil
	}
	return v, ok
}

// leads reports whether this server takes the writes of a volume that is here.
func (s *Server) leads(id blob.VolumeID) bool {
	r := s.store.Member(id)
	if r == nil {
		return true
	}
	status := r.Status()
	return status.Role == replication.Primary || string(status.Config.Primary) == s.self.Name
}

// unsureText is for readers of a copy that can't tell whether it has all that was acknowledged.
const unsureText = "this copy of the volume is not in touch with the others, or catches up with them: try again or ask a master for another one"

// redirectUnsure answers a read of a copy that can't be served.
func (s *Server) redirectUnsure(ctx *fasthttp.RequestCtx, r *replica.Member) {
	if r.Status().Role == replication.Outside {
		s.redirect(ctx, r.Volume())
		return
	}
	s.fail(ctx, storage.ErrWait)
}
