package redis

import (
	"cmp"
	"context"
	_ "embed" // the script
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/gomodule/redigo/redis"

	"weed/filer/store"
	"weed/internal/meta/fence"
)

//go:embed fence.lua
var fenceOperations string

var fenceScript = redis.NewScript(0, common+fenceOperations)

var (
	_ fence.Store  = (*Store)(nil)
	_ fence.Queues = (*Store)(nil)
)

// refusal returns the error for a call that a script has refused because of a fence.
func refusal(ctx context.Context, text string) error {
	f, err := fence.Parse([]byte(text))
	return cmp.Or(err, f.Admit(fence.Token(ctx), true), fence.ErrFenced)
}

// Fence implements fence.Store.
func (s *Store) Fence(ctx context.Context) (fence.Fence, error) {
	text, err := redis.Bytes(s.do(ctx, "GET", s.prefix+"fence"))
	if err != nil && !errors.Is(err, redis.ErrNil) {
		return fence.Fence{}, err
	}
	return fence.Parse(text)
}

// SetFence implements fence.Store.
func (s *Store) SetFence(ctx context.Context, was, next fence.Fence) error {
	_, err := s.runScript(ctx, fenceScript, "setfence", "Redis", was.Encode(), next.Encode(), layoutFenced)
	return err
}

// Ledger implements fence.Store.
func (s *Store) Ledger(ctx context.Context) (l fence.Ledger, err error) {
	answer, err := s.runScript(ctx, fenceScript, "ledger", "settings")
	if err != nil {
		return l, err
	}
	if l.LastID, err = strconv.ParseUint(answer[0].(string), 10, 64); err != nil {
		return l, fmt.Errorf("the key %sseq is damaged: %w", s.prefix, err)
	}
	l.LastID, l.Settings = l.LastID+1, map[string][]byte{} // ids are one above the counter
	claims := 2 + answer[1].(int64)
	for pair := range slices.Chunk(answer[2:claims], 2) {
		_, value, _ := strings.Cut(pair[1].(string), ":")
		l.Settings[pair[0].(string)] = []byte(value)
	}
	for pair := range slices.Chunk(answer[claims:], 2) {
		var r fence.Reservation
		if err := json.Unmarshal([]byte(pair[0].(string)), &r.Claim); err != nil {
			return l, fmt.Errorf("reservation %q: %w", pair[0], err)
		}
		for i, bits := 0, pair[1].(string); i < min(r.Count, 8*len(bits)); i++ {
			if bits[i/8]&bit(i) != 0 {
				r.Used = append(r.Used, i)
			}
		}
		l.Reservations = append(l.Reservations, r)
	}
	return l, nil
}

// bit returns the mask of a bit in its byte. Redis counts from the highest bit.
func bit(i int) byte { return 0x80 >> (i % 8) }

// SetLedger implements fence.Store.
func (s *Store) SetLedger(ctx context.Context, l fence.Ledger) error {
	args := []any{number(l.LastID), len(l.Settings)}
	for name, value := range l.Settings {
		args = append(args, name, value)
	}
	for _, r := range l.Reservations {
		text, err := json.Marshal(r.Claim)
		if err != nil {
			return fmt.Errorf("encode a reservation: %w", err)
		}
		bits := make([]byte, (r.Count+7)/8)
		for _, i := range r.Used {
			bits[i/8] |= bit(i)
		}
		args = append(args, r.ID, text, bits)
	}
	_, err := s.runScript(ctx, fenceScript, "setledger", "settings", args...)
	return err
}

// EventsFrom implements fence.Queues.
func (s *Store) EventsFrom(ctx context.Context, queue string, from uint64, limit int) (events []store.Queued, _ error) {
	answer, err := s.runScript(ctx, fenceScript, "eventsfrom", "queue "+queue, queue, number(from), limit)
	var read numbered
	for _, member := range answer {
		id, value := read.cut(member.(string))
		events = append(events, store.Queued{ID: id, Value: []byte(value)})
	}
	return events, cmp.Or(err, read.err)
}

// LoadEvents implements fence.Queues.
func (s *Store) LoadEvents(ctx context.Context, queue string, events []store.Queued, delivered, dropped int64) error {
	args := []any{queue, delivered, dropped}
	for _, e := range events {
		args = append(args, number(e.ID), e.Value)
	}
	_, err := s.runScript(ctx, fenceScript, "loadevents", "queue "+queue, args...)
	return err
}
