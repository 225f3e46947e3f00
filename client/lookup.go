package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"weed/internal/blob"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

// Location is a volume server that holds a copy of a volume.
type Location struct {
	URL        string `json:"url"` // host:port
	PublicURL  string `json:"publicUrl"`
	DataCenter string `json:"dataCenter"`
}

// Lookup returns where the copies of a volume are, the primary first. Answers are kept for Config.LookupTTL
// and dropped when a server proves them wrong. Callers must not change the slice. A volume that no server
// holds is ErrNotFound.
func (c *Client) Lookup(ctx context.Context, volume uint32) ([]Location, error) {
	locs, _, err := c.lookup(ctx, volume)
	if err != nil {
		return nil, fmt.Errorf("look up volume %d: %w", volume, err)
	}
	return locs, nil
}

// lookup also tells when the answer was got.
func (c *Client) lookup(ctx context.Context, volume uint32) ([]Location, time.Time, error) {
	e, err := c.locate(ctx, volume, c.cfg.LookupTTL)
	if err == nil && len(e.locs) == 0 { // a column that is being rebuilt
		if e, err = c.locate(ctx, volume, lookupFreshness); err == nil && len(e.locs) == 0 {
			err = fmt.Errorf("%w: no server holds the volume now", ErrUnavailable)
		}
	}
	return e.locs, e.at, err
}

// locate returns a response of the masters that is at most so old.
func (c *Client) locate(ctx context.Context, volume uint32, age time.Duration) (lookupEntry, error) {
	if e, ok := c.lookups.get(volume, c.clock.Now().Add(-age)); ok {
		return e, nil
	}
	select {
	case result := <-c.startLookup(volume):
		return result.Val.(lookupEntry), result.Err
	case <-ctx.Done():
		return lookupEntry{}, ctx.Err()
	}
}

// startLookup renews an entry of the cache in the background. The entry stays while no master responds.
func (c *Client) startLookup(volume uint32) <-chan singleflight.Result {
	return c.lookups.inFlight.DoChan(strconv.FormatUint(uint64(volume), 10), func() (any, error) {
		// Another request may have ended since the caller has looked at the cache.
		if e, ok := c.lookups.get(volume, c.clock.Now().Add(-min(lookupFreshness, c.cfg.LookupTTL))); ok {
			return e, nil
		}
		e, err := c.askLocations(volume)
		switch {
		case err == nil:
			c.lookups.put(volume, e)
		case isMissing(err):
			c.lookups.forget(volume, e.at)
		}
		return e, err
	})
}

// askLocations asks the masters where a volume is. Several callers share the request, so it does not end with the context of any caller.
func (c *Client) askLocations(volume uint32) (lookupEntry, error) {
	ctx, cancel := context.WithTimeout(c.root, c.cfg.IOTimeout)
	defer cancel()
	var answer struct {
		Locations []Location        `json:"locations"`
		Set       *wire.SetLocation `json:"set"`
	}
	at := c.clock.Now()
	err := c.askMaster(ctx, "/dir/lookup?volumeId="+strconv.FormatUint(uint64(volume), 10), &answer)
	switch {
	case c.root.Err() != nil:
		err = ErrClosed
	case err != nil && ctx.Err() != nil:
		err = fmt.Errorf("%w: no master responded within %v", ErrUnavailable, c.cfg.IOTimeout)
	case err == nil && answer.Set != nil:
		err = c.acceptSet(answer.Set, volume)
	case err == nil && len(answer.Locations) == 0:
		err = fmt.Errorf("%w: no server holds the volume", ErrNotFound)
	}
	for i := 0; c.cfg.UsePublicURLs && i < len(answer.Locations); i++ {
		answer.Locations[i].URL = answer.Locations[i].PublicURL
	}
	return lookupEntry{locs: answer.Locations, set: answer.Set, at: at}, err
}

// lookupCache keeps the locations of a bounded number of volumes, and lets one question be asked once.
type lookupCache struct {
	max      int
	inFlight singleflight.Group // by volume id

	mu      sync.RWMutex
	entries map[uint32]lookupEntry
}

type lookupEntry struct {
	locs []Location
	set  *wire.SetLocation // nil unless the volume is a column
	at   time.Time
}

func (l *lookupCache) init(limit int) {
	l.max = limit
	l.entries = make(map[uint32]lookupEntry)
}

// get returns an answer that is not older than oldest.
func (l *lookupCache) get(volume uint32, oldest time.Time) (lookupEntry, bool) {
	l.mu.RLock()
	e, ok := l.entries[volume]
	l.mu.RUnlock()
	return e, ok && e.at.After(oldest)
}

// put keeps an answer. A full cache evicts another volume.
func (l *lookupCache) put(volume uint32, e lookupEntry) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for other := range l.entries { // any one: a map iterates from a random place
		if len(l.entries) < l.max {
			break
		}
		delete(l.entries, other)
	}
	l.entries[volume] = e
}

// forget drops the answer that was got at the time given; a newer one stays.
func (l *lookupCache) forget(volume uint32, at time.Time) {
	l.mu.Lock()
	if e, ok := l.entries[volume]; ok && !e.at.After(at) {
		delete(l.entries, volume)
	}
	l.mu.Unlock()
}

// order returns the locations in the order in which reads try them: the locations in the client's data center first, and within each
// group beginning with another one each time.
func (c *Client) order(locs []Location) []Location {
	if len(locs) < 2 {
		return locs
	}
	turn := c.replica.Add(1)
	if c.cfg.DataCenter == "" {
		return rotated(locs, turn)
	}
	var near, far []Location
	for _, l := range locs {
		if l.DataCenter == c.cfg.DataCenter {
			near = append(near, l)
		} else {
			far = append(far, l)
		}
	}
	return append(rotated(near, turn), rotated(far, turn)...)
}

func rotated(locs []Location, turn uint32) []Location {
	first := int(turn % uint32(max(len(locs), 1)))
	return slices.Concat(locs[first:], locs[:first])
}

// lookupFreshness is the age up to which locations are not asked for again just because a blob is missing.
const lookupFreshness = time.Second

// lostShardsWait bounds how long one call waits for shards to come back.
const lostShardsWait = 2 * time.Second

// onReplicas calls try with one holder of the fid's volume after the other until one succeeds or says
// something final. watched tells try that another holder may do better than a silent one. Locations that proved wrong are dropped, and asked for once more.
func (c *Client) onReplicas(ctx context.Context, fid string, rotate bool, try func(host string, watched bool) error) error {
	id, err := blob.ParseFileID(fid)
	if err != nil {
		return invalid("fid %.100q", fid)
	}
	volume := uint32(id.Volume)
	p, began := c.patience(), c.clock.Now()
	var last error
	for again := false; ; again = true {
		locs, at, err := c.lookup(ctx, volume)
		if err != nil {
			if last != nil && ctx.Err() == nil {
				err = last // what the servers said weighs more than that the masters are away
			}
			return err
		}
		tries := locs
		if rotate {
			tries = c.silentLast(c.order(locs))
		}
		var waitFor error
		// A volume that had one holder may have got another since. So a read asks the masters before it waits for a silent server.
		if rotate && !again && len(locs) == 1 && c.clock.Now().Sub(at) > lookupFreshness {
			if last = try(locs[0].URL, true); errors.Is(last, errSilent) {
				_, _ = c.locate(ctx, volume, lookupFreshness) // without a master, the known holder stays in the cache
				continue
			}
			if retryAfter(last) > 0 {
				waitFor = last
			}
		} else {
			waitFor, last = tryInTurn(ctx, tries, &p, try)
		}
		if last == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		elsewhere := tryElsewhere(last)
		var spent spentError
		if errors.As(last, &spent) {
			return last
		}
		old := c.clock.Now().Sub(at) > lookupFreshness
		if !elsewhere && !(isMissing(last) && old) {
			return last
		}
		c.lookups.forget(volume, at)
		wait := retryAfter(waitFor)
		if elsewhere && errors.Is(waitFor, ErrShardsLost) {
			// A holder that has just come back is found within a moment. Any other loss lasts longer than a caller should wait.
			last, wait, p.left = waitFor, time.Second, min(p.left, lostShardsWait)
		}
		switch {
		case elsewhere && p.sleep(ctx, wait):
		case again || !old || errors.Is(last, ErrLate) && c.clock.Now().Sub(began) >= pause.Limit:
			return orContext(ctx, last)
		}
	}
}

// tryInTurn is one round of onReplicas. It returns the last refusal that asked for patience, and the last outcome.
func tryInTurn(ctx context.Context, holders []Location, p *patience, try func(host string, watched bool) error) (waitFor, last error) {
	silent := ""
	for i, l := range holders {
		last = try(l.URL, i < len(holders)-1 || waitFor != nil)
		if last == nil || ctx.Err() != nil || !tryElsewhere(last) {
			return waitFor, last
		}
		if retryAfter(last) > 0 {
			waitFor = last
		}
		if errors.Is(last, errSilent) {
			silent = l.URL
			p.extend()
		}
	}
	// The other holders have failed for good, so the silent holder is the last way.
	if silent != "" && waitFor == nil && !errors.Is(last, ErrLate) {
		if last = try(silent, false); retryAfter(last) > 0 {
			waitFor = last
		}
	}
	return waitFor, last
}
