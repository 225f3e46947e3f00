package group

import (
	"context"
	"errors"
	"strings"
	"time"

	"weed/internal/meta/format"
)

// beginPatience is how long the leader of a new group waits for the peers before it says so in the log.
const beginPatience = 5 * time.Second

// A beginning keeps a member from serving while its copy is new. The leader of a new group first asks all peers, and gives the store the
// latest format if all know it. So no request finds a new store in the first format, and nothing has to be remembered across a crash:
// the next leader finds the store raised, or still new.
//
// A member with an empty directory that joins a used group has a new copy too. It can't lead before it has caught up, so it raises nothing.
type beginning struct {
	replica *replica
	// olderClients describes the connected filers and gateways that do not know a format.
	olderClients func(format.Number) []string

	waitsSince time.Time
	reported   bool
}

// isNew reports whether this copy is known to be new. A damaged copy is not: it serves what is intact.
func (r *replica) isNew(ctx context.Context) bool {
	isNew, _ := format.IsNew(ctx, r.machine.files.Load().backend.Store)
	return isNew
}

// step reports whether the member may serve.
func (b *beginning) step(ctx context.Context) bool {
	r := b.replica
	leads := r.raft.IsLeader()
	if !leads && !r.votes() { // the copy may still be set aside, or be replaced
		return false
	}
	if !r.isNew(ctx) {
		return true
	}
	if !leads {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 2*greetingTime)
	defer cancel()
	// The log may have commits that this copy has not applied yet.
	if r.raft.Ready(ctx) != nil || !r.isNew(ctx) {
		return false
	}
	unknown, older := r.census(ctx, format.Fields)
	if older = append(older, b.olderClients(format.Fields)...); len(older) > 0 {
		r.cfg.Log.Warn(format.KeptAdvice, "reason", strings.Join(older, "; "))
		return true
	}
	if len(unknown) > 0 {
		b.wait(strings.Join(unknown, "; "))
		return false
	}
	err := format.Begin(ctx, r.machine.files.Load().backend.Store, b)
	if err != nil {
		b.wait(err.Error())
	}
	return err == nil
}

// Outdated implements format.Census for the members and their clients. A peer that does not respond is an error. If it counted as older,
// a first start on a busy machine would leave the store without stripes.
func (b *beginning) Outdated(ctx context.Context, to format.Number) ([]string, error) {
	unknown, older := b.replica.census(ctx, to)
	if len(unknown) > 0 {
		return nil, errors.New(strings.Join(unknown, "; "))
	}
	return append(older, b.olderClients(to)...), nil
}

func (b *beginning) wait(reason string) {
	if b.waitsSince.IsZero() {
		b.waitsSince = time.Now()
	}
	if !b.reported && time.Since(b.waitsSince) > beginPatience {
		b.reported = true
		b.replica.cfg.Log.Warn("the new metadata store serves no request yet: its first start needs all peers", "reason", reason)
	}
}
