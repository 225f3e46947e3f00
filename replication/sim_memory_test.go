package replication

import (
	"slices"

	"weed/internal/cluster/remains"
)

// Masters may lose all that they know. They begin anew with what servers report then, and with the rules of package
// remains. That a server was a part of the cluster they know from the others.

// simMemory is what the masters have heard since they began with nothing.
type simMemory struct {
	life     int             // of the masters: what those before have said is lost with them
	reported []*serverSays   // by server; nil: it has not
	gone     map[Server]bool // an operator has said so
}

// serverSays is a server's report.
type serverSays struct {
	copies  []remains.Copy // by volume; without a Server: there is none
	wholeIn []uint64
	length  []int64
}

// forget begins with masters that know nothing. Once an operator has given up a server that may come back, they don't forget
// again: of two that were alone with a volume one after the other, nobody could say which was the later.
func (s *sim) forget() {
	if len(s.memory.gone) > 0 {
		return
	}
	s.logf("the masters have lost all that they knew")
	s.stats.forgot++
	s.memory = simMemory{life: s.memory.life + 1, reported: make([]*serverSays, len(s.servers)), gone: map[Server]bool{}}
	for _, v := range s.volumes {
		v.forgotten = true
	}
	if life := s.memory.life; s.rng.IntN(2) == 0 {
		if x := s.servers[s.rng.IntN(len(s.servers))]; x.up {
			x.stop(false)
			s.after(simLease+s.upTo(4*simLease), func() {
				if !x.up {
					x.start(false)
				}
			})
		}
		s.after(simLease/2+s.upTo(simLease/2), func() {
			if s.memory.life == life {
				s.giveUpMissing()
			}
		})
	}
}

// giveUpMissing is an operator who has lost patience: who is missing is said to be gone for good. Some come back all the same.
func (s *sim) giveUpMissing() {
	for i, x := range s.servers {
		if s.memory.reported[i] == nil {
			s.logf("an operator gives up %s", x.id)
			s.memory.gone[x.id] = true
		}
	}
	s.takeInForgotten()
}

// reportTo tells masters that have forgotten something all that a server has.
func (x *simServer) reportTo() {
	s := x.sim
	says := &serverSays{make([]remains.Copy, len(x.copies)), make([]uint64, len(x.copies)), make([]int64, len(x.copies))}
	for i, c := range x.copies {
		if c == nil {
			continue
		}
		config := c.group.durable.Config
		says.copies[i] = remains.Copy{Server: string(x.id), Epoch: config.Epoch, Primary: string(config.Primary), Replicated: config.Copies > 1}
		for _, m := range config.Members {
			says.copies[i].Members = append(says.copies[i].Members, string(m))
		}
		says.wholeIn[i], says.length[i] = c.group.wholeIn(), int64(c.length())
	}
	life := s.memory.life
	s.transmit(x.index, -1, func() {
		if s.masters <= s.now && s.memory.life == life && life > 0 {
			s.memory.reported[x.index] = says
			s.takeInForgotten()
		}
	})
}

func (s *sim) takeInForgotten() {
	for _, v := range s.volumes {
		if v.forgotten {
			s.takeIn(v)
		}
	}
}

// takeIn has a volume without a record go on, if that can be decided.
func (s *sim) takeIn(v *simVolume) {
	var copies []remains.Copy
	var best Server
	var whole uint64
	var length int64
	var missing remains.Missing
	for i, x := range s.servers {
		says := s.memory.reported[i]
		if says == nil {
			missing.Awaited = missing.Awaited || !s.memory.gone[x.id]
			missing.GivenUp = missing.GivenUp || s.memory.gone[x.id]
			continue
		}
		c := says.copies[v.index]
		if c.Server == "" {
			continue
		}
		copies = append(copies, c)
		if w, l := says.wholeIn[v.index], says.length[v.index]; best == "" || w > whole || w == whole && l > length {
			best, whole, length = x.id, w, l
		}
	}
	if len(copies) == 0 {
		return
	}
	if s.bugs.awaitNobody {
		missing.Awaited = false
	}
	verdict, newest := remains.Judge(copies, missing)
	if s.bugs.takeFirst {
		verdict = remains.Begin
	}
	next := Config{Epoch: newest.Epoch, Primary: Server(newest.Primary), Copies: v.config.Copies}
	switch verdict {
	case remains.Wait:
		return
	case remains.Resume:
		for _, m := range newest.Members {
			next.Members = append(next.Members, Server(m))
		}
	case remains.Begin:
		next.Epoch, next.Primary, next.Members = remains.Above(newest.Epoch, s.rng.Uint64()), best, []Server{best}
		if s.bugs.epochsRestart {
			next.Epoch = newest.Epoch + 1
		}
		if missing.GivenUp && !v.excused { // what those had that were given up is lost, and they may still show it
			v.excused = true
			s.stats.excused++
		}
	}
	v.config, v.forgotten = next, false
	s.logf("masters: v%d has been taken in, %+v", v.id, next)
}

// remove deletes the copy of a server from which the volume was moved away.
func (s *sim) remove(v *simVolume, x *simServer) {
	c, p := x.copies[v.index], s.byID(v.config.Primary).copies[v.index]
	if !x.up || x.paused > s.now || c == nil || p == nil || v.config.Has(x.id) || c.group.durable.Config.Epoch != v.config.Epoch ||
		p.group.durable.Config.Epoch != v.config.Epoch || p.group.stage != active || p.group.asking != nil || len(p.group.learners) > 0 {
		return
	}
	s.logf("masters: the copy of v%d on %s is deleted", v.id, x.id)
	for _, o := range slices.Concat(c.tail, c.queue) {
		o.settle(s, opUnknown)
	}
	s.open -= len(c.reads)
	c.reads = nil
	c.group.Leave()
	x.copies[v.index] = nil
}
