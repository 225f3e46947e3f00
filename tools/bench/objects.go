package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"
)

const (
	objectBytes       = 16 << 20
	objectConnections = 16
	// maxLargeRounds bounds the rounds with large objects, because their data stays on the disk.
	maxLargeRounds = 3
)

// unsignedBody returns random bytes that are sent without their SHA-256, as SDKs do over TLS.
func unsignedBody(size int) s3Body {
	content := make([]byte, size)
	_, _ = rand.Read(content) // it never fails
	return s3Body{content, "UNSIGNED-PAYLOAD"}
}

// getSized reads an object, and checks its length.
func (c *s3Client) getSized(key string, size int) error {
	return c.do(http.MethodGet, key, newS3Body(nil), func(_ http.Header, body io.Reader) error {
		n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, make([]byte, min(size+1, 256<<10)))
		if err == nil && n != int64(size) {
			err = fmt.Errorf("an object of %d bytes came back with %d", size, n)
		}
		return err
	})
}

// objectCount is how many objects a round moves.
func (b isolatedBench) objectCount() int { return max(1, b.largeMB<<20/2/objectBytes) }

// spread makes count requests over 16 connections, which go to all machines.
func (f *fleet) spread(count int, request func(c *s3Client, i int) error) (sample, error) {
	return f.measure(func() error {
		var all errgroup.Group
		for n := range objectConnections {
			all.Go(func() error {
				c := newS3Client(f.gateways[n%len(f.gateways)], 1)
				defer c.http.CloseIdleConnections()
				for i := n; i < count; i += objectConnections {
					if err := request(c, i); err != nil {
						return err
					}
				}
				return nil
			})
		}
		return all.Wait()
	})
}

// objectFigures are those of one fleet.
type objectFigures struct{ puts, gets samples }

// objectTurns lets fleets take turns at writing objects of 16 MiB and reading them back.
func (b isolatedBench) objectTurns(fleets []*fleet) ([]objectFigures, error) {
	body, figures := unsignedBody(objectBytes), make([]objectFigures, len(fleets))
	for round := range 1 + min(b.rounds, maxLargeRounds) {
		count, sent := b.objectCount(), body
		if round == 0 { // it creates volumes and connections, and is not counted
			count, sent.bytes = min(count, objectConnections), body.bytes[:objectBytes/4]
		}
		for turn := range fleets {
			i := (round + turn) % len(fleets)
			key := func(n int) string { return fmt.Sprintf("/large/%d/%d", round, n) }
			if err := recycleMemory(2 * count * len(sent.bytes)); err != nil {
				return nil, err
			}
			put, err := fleets[i].spread(count, func(c *s3Client, n int) error { return c.do(http.MethodPut, key(n), sent, skip) })
			if err != nil {
				return nil, err
			}
			get, err := fleets[i].spread(count, func(c *s3Client, n int) error { return c.getSized(key(n), len(sent.bytes)) })
			if err != nil {
				return nil, err
			}
			if round > 0 {
				figures[i].puts, figures[i].gets = append(figures[i].puts, put), append(figures[i].gets, get)
			}
		}
	}
	return figures, nil
}

// largeObjects compares one and three machines with MinIO, for objects of 16 MiB.
func (b isolatedBench) largeObjects() (err error) {
	fleets, count := make([]*fleet, len(fleetKinds)), float64(b.objectCount())
	for i, kind := range fleetKinds {
		if fleets[i], err = b.startFleet(kind); err != nil {
			return err
		}
	}
	all, err := b.objectTurns(fleets)
	if err != nil {
		return err
	}
	for i, f := range all {
		fmt.Println(" ", fleets[i].name)
		b.record("objects of 16 MiB: PUTs / GETs per second", f.puts.rate(count), f.gets.rate(count))
		b.record("objects of 16 MiB: CPU per PUT / GET, in ms", 1000*f.puts.cpuSeconds()/count, 1000*f.gets.cpuSeconds()/count)
	}
	one, three := all[slices.Index(fleetKinds, oneWeed)], all[slices.Index(fleetKinds, threeWeeds)]
	b.atMost("CPU per PUT, three weeds against one", three.puts.cpuSeconds()/one.puts.cpuSeconds(), 2.3, "x")
	return nil
}
