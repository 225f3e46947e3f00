package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// copyRate is how many bytes of a missing copy arrive in a second.
const copyRate = 100 << 20

// fleet is all played volume servers. They listen at one port of different loopback addresses, with one socket.
type fleet struct {
	masters []string
	pulse   time.Duration
	lease   time.Duration // until servers act on the silence of one that shares a volume with them
	servers []*server
	byName  map[string]*server
	http    *fasthttp.Server
	running sync.WaitGroup
	errors  chan error // a server that can't go on

	mu     sync.Mutex // guards groups
	groups map[uint32]*wire.VolumeConfig
}

// size is that of a cluster.
type size struct{ servers, volumes, copies int } // volumes on each server

// newFleet makes servers that hold replicated volumes, each with another set of neighbours, and starts none.
func newFleet(s size, masters []string, pulse time.Duration, volumeBytes uint64) (*fleet, error) {
	config := net.ListenConfig{Control: onLoopback}
	ln, err := config.Listen(context.Background(), "tcp4", "0.0.0.0:0")
	if err != nil {
		return nil, err
	}
	f := &fleet{masters: masters, pulse: pulse, lease: 3 * time.Second, byName: map[string]*server{}, groups: map[uint32]*wire.VolumeConfig{}, errors: make(chan error, 1)}
	port := ln.Addr().(*net.TCPAddr).Port
	for i := range s.servers {
		name := fmt.Sprintf("127.%d.%d.%d:%d", 1+i/250/250, i/250%250, 1+i%250, port)
		one := &server{fleet: f, name: name, slots: 2*s.volumes + 8, wake: make(chan struct{}, 1)}
		f.servers = append(f.servers, one)
		f.byName[name] = one
	}
	for i := range s.servers * s.volumes / s.copies {
		first, id := i%s.servers, uint32(i+1)
		c := &wire.VolumeConfig{ID: id, Epoch: 1, Copies: s.copies}
		for n := range s.copies {
			// Steps of different lengths, so that the volumes of a server have their other copies all over.
			member := f.servers[(first+n*(1+i/s.servers%max((s.servers-1)/max(s.copies-1, 1), 1)))%s.servers]
			c.Members = append(c.Members, member.name)
			member.copies = append(member.copies, wire.VolumeInfo{ID: id, SizeBytes: volumeBytes, LogLength: volumeBytes, Version: 3,
				ReplicaPlacement: wire.ReplicaPlacement{SameRackCount: s.copies - 1}, FileCount: volumeBytes / 100_000, DeletedByteCount: volumeBytes / 10,
				MaxKey: uint64(i) * 10_000, ModifiedAtSecond: time.Now().Unix(), CopyEpoch: 1, WholeIn: 1, InSync: true})
		}
		c.Primary = c.Members[0]
		f.groups[id] = c
	}
	f.http = &fasthttp.Server{Handler: f.serve, NoDefaultServerHeader: true, NoDefaultDate: true, ReadBufferSize: 2 << 10, WriteBufferSize: 2 << 10,
		Logger: log.New(io.Discard, "", 0)} // masters are killed in the middle of requests
	f.running.Go(func() {
		if err := f.http.Serve(ln); err != nil {
			f.fail(err)
		}
	})
	return f, nil
}

func (f *fleet) fail(err error) {
	select {
	case f.errors <- err:
	default:
	}
}

// start starts all servers, within a time.
func (f *fleet) start(within time.Duration) {
	for _, s := range f.servers {
		s.start(rand.N(within + 1))
	}
}

// close stops all servers without a goodbye.
func (f *fleet) close() error {
	for _, s := range f.servers {
		s.stop()
	}
	err := f.http.Shutdown()
	f.running.Wait()
	return err
}

// taken counts the servers that the leader knows.
func (f *fleet) taken() (n int) {
	for _, s := range f.servers {
		if s.registered.Load() {
			n++
		}
	}
	return n
}

// group returns the configuration of a volume as its servers know it.
func (f *fleet) group(id uint32) *wire.VolumeConfig {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.groups[id]
}

// configured has the members of a volume take over a configuration, unless they know a later one.
func (f *fleet) configured(c *wire.VolumeConfig) {
	f.mu.Lock()
	if known := f.groups[c.ID]; known != nil && known.Epoch >= c.Epoch {
		f.mu.Unlock()
		return
	}
	f.groups[c.ID] = c
	f.mu.Unlock()
	for _, name := range c.Members {
		if s := f.byName[name]; s != nil && s.up() {
			s.change(c.ID, func(v *wire.VolumeInfo) { v.CopyEpoch, v.WholeIn, v.InSync = c.Epoch, c.Epoch, true })
		}
	}
}

// kill stops servers, and has those that share volumes with them leave them out.
func (f *fleet) kill(ctx context.Context, victims []*server) {
	for _, s := range victims {
		s.stop()
	}
	f.running.Go(func() {
		select {
		case <-time.After(f.lease):
		case <-ctx.Done():
			return
		}
		for _, s := range victims {
			for _, v := range s.held() {
				f.leaveOut(ctx, v.ID)
			}
		}
	})
}

// leaveOut has a member of a volume that runs ask for a configuration without those that don't.
func (f *fleet) leaveOut(ctx context.Context, id uint32) {
	c := f.group(id)
	next := &wire.VolumeConfig{ID: id, Epoch: c.Epoch + 1, Copies: c.Copies}
	for _, name := range c.Members {
		if f.byName[name].up() {
			next.Members = append(next.Members, name)
		}
	}
	if len(next.Members) == 0 || len(next.Members) == len(c.Members) {
		return
	}
	if next.Primary = c.Primary; !slices.Contains(next.Members, c.Primary) {
		next.Primary = next.Members[0]
	}
	f.byName[next.Primary].configure(ctx, next)
}

// find returns where the copy of a volume is among copies in order of their ids.
func find(copies []wire.VolumeInfo, id uint32) (int, bool) {
	return slices.BinarySearchFunc(copies, id, func(v wire.VolumeInfo, id uint32) int { return cmp.Compare(v.ID, id) })
}
