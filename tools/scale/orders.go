package main

import (
	"context"
	"encoding/json"
	"net"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// serve answers for the server at whose address a request came.
func (f *fleet) serve(ctx *fasthttp.RequestCtx) {
	s := f.byName[string(ctx.Host())]
	if s == nil || !s.up() { // nobody is there
		ctx.HijackSetNoResponse(true)
		ctx.Hijack(func(conn net.Conn) { _ = conn.Close() })
		return
	}
	if to := ctx.QueryArgs().Peek(wire.ServerParam); len(to) > 0 && string(to) != s.name {
		answer(ctx, fasthttp.StatusMisdirectedRequest, wire.Error{Error: "another server is here"})
		return
	}
	switch string(ctx.Path()) {
	case "/healthz":
		answer(ctx, fasthttp.StatusOK, struct{}{})
	case wire.PathIdentity:
		answer(ctx, fasthttp.StatusOK, wire.ServerIdentity{Name: s.name, Incarnation: s.reporter.Incarnation()})
	case wire.PathVolumeReport:
		s.kick()
		answer(ctx, fasthttp.StatusOK, struct{}{})
	case wire.PathVolumeCreate:
		obey(ctx, s.create)
	case wire.PathVolumeDelete:
		obey(ctx, s.delete)
	case wire.PathVolumeCopies:
		obey(ctx, s.changeCopies)
	default:
		answer(ctx, fasthttp.StatusNotFound, wire.Error{Error: "nothing is here"})
	}
}

func answer(ctx *fasthttp.RequestCtx, status int, body any) {
	text, _ := json.Marshal(body)
	ctx.SetStatusCode(status)
	ctx.SetContentType("application/json")
	ctx.SetBody(text)
}

// obey carries out an order.
func obey[O any](ctx *fasthttp.RequestCtx, carryOut func(O) (status int, body any)) {
	var order O
	if err := json.Unmarshal(ctx.PostBody(), &order); err != nil {
		answer(ctx, fasthttp.StatusBadRequest, wire.Error{Error: err.Error()})
		return
	}
	status, body := carryOut(order)
	answer(ctx, status, body)
}

func (s *server) create(order wire.CreateVolume) (int, any) {
	digit := func(i int) int { return int(order.Replication[i] - '0') }
	info := wire.VolumeInfo{ID: order.ID, Collection: order.Collection, TTL: order.TTL, Version: 3, CompactRevision: order.Revision,
		ReplicaPlacement: wire.ReplicaPlacement{DiffDataCenterCount: digit(0), DiffRackCount: digit(1), SameRackCount: digit(2)}}
	if c := order.Config; c != nil {
		info.CopyEpoch, info.WholeIn, info.InSync = c.Epoch, c.Epoch, true
		s.fleet.configured(c)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	i, held := find(s.copies, order.ID)
	if held {
		return fasthttp.StatusConflict, wire.Error{Error: "the volume exists"}
	}
	s.copies = slices.Insert(slices.Clone(s.copies), i, info)
	s.kick()
	return fasthttp.StatusOK, info
}

func (s *server) delete(order wire.DeleteVolume) (int, any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	i, held := find(s.copies, order.ID)
	if !held || s.copies[i].Collection != order.Collection {
		return fasthttp.StatusNotFound, wire.Error{Error: "no such volume"}
	}
	s.copies = slices.Delete(slices.Clone(s.copies), i, i+1)
	s.kick()
	return fasthttp.StatusOK, struct{}{}
}

// changeCopies has the primary bring a server to its log, which takes as long as what it lacks, or leave one out.
func (s *server) changeCopies(order wire.ChangeCopies) (int, any) {
	c := s.fleet.group(order.ID)
	if c == nil || c.Primary != s.name {
		return fasthttp.StatusConflict, wire.Error{Error: "this server is not the primary"}
	}
	next := &wire.VolumeConfig{ID: c.ID, Epoch: c.Epoch + 1, Copies: c.Copies, Primary: c.Primary, Members: slices.Clone(c.Members)}
	status := wire.ReplicationStatus{VolumeConfig: *c, Role: "primary", InSync: true}
	if i, held := find(s.held(), order.ID); held {
		status.Length = int64(s.held()[i].LogLength)
		status.Committed = status.Length
	}
	switch {
	case order.Add != "" && !slices.Contains(c.Members, order.Add):
		status.Learners = map[string]int64{order.Add: 0}
		if s.learn(order.ID, order.Add) {
			next.Members = append(next.Members, order.Add)
			s.teach(order.Add, next, uint64(status.Length))
		}
	case order.Forget != "":
		s.forget(order.ID)
	case order.Drop != "" && slices.Contains(c.Members, order.Drop):
		next.Members = slices.DeleteFunc(next.Members, func(m string) bool { return m == order.Drop })
		s.configure(context.Background(), next)
	}
	return fasthttp.StatusOK, status
}

// teach makes a server a member when it has the log.
func (s *server) teach(learner string, next *wire.VolumeConfig, length uint64) {
	to := s.fleet.byName[learner]
	time.AfterFunc(100*time.Millisecond, func() {
		lacks := uint64(0)
		if i, held := find(to.held(), next.ID); !held || !to.up() {
			s.forget(next.ID)
			return
		} else if has := to.held()[i].LogLength; has < length {
			lacks = length - has
		}
		time.AfterFunc(time.Duration(lacks)*time.Second/copyRate, func() {
			if s.forget(next.ID) != learner || !to.up() || !s.up() {
				return
			}
			to.change(next.ID, func(v *wire.VolumeInfo) { v.SizeBytes, v.LogLength = length, length })
			s.configure(context.Background(), next)
		})
	})
}

// learn notes that a server is brought to a log; it is false when that has begun.
func (s *server) learn(id uint32, learner string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.learning[id] == learner {
		return false
	}
	s.learning[id] = learner
	return true
}

// forget ends the learning of a volume and returns who learned it.
func (s *server) forget(id uint32) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	learner := s.learning[id]
	delete(s.learning, id)
	return learner
}
