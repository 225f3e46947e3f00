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
	// maxLargeRounds bounds the rounds with large objects, because all their data must fit into tmpfs.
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

// objectFigures are those of one fleet on one medium.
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
func (b isolatedBench) largeObjects() error {
	count := float64(b.objectCount())
	for _, m := range []medium{onDisk, onTmpfs} {
		figures := map[fleetKind]objectFigures{}
		for _, kinds := range [][]fleetKind{{oneWeed, oneMinIO, threeWeeds, threeMinIOs}, {threeWeedsTLS, threeMinIOsTLS}} {
			err := b.on(m, func() (err error) {
				fleets := make([]*fleet, len(kinds))
				for i, kind := range kinds {
					if fleets[i], err = b.startFleet(kind); err != nil {
						return err
					}
				}
				all, err := b.objectTurns(fleets)
				for i, f := range all {
					figures[kinds[i]] = f
					b.reportObjects(kinds[i].name, m, f)
				}
				return err
			})
			if err != nil {
				return err
			}
		}
		b.atMost(fmt.Sprintf("CPU per PUT on %s, three weeds against one", m), figures[threeWeeds].puts.cpuSeconds()/figures[oneWeed].puts.cpuSeconds(), 2.3, "x")
		if m == onTmpfs {
			b.ratio("rate of PUTs on tmpfs against MinIO, one machine", figures[oneWeed].puts.rate(count)/figures[oneMinIO].puts.rate(count), 1.5)
			b.ratio("the same with three machines and TLS", figures[threeWeedsTLS].puts.rate(count)/figures[threeMinIOsTLS].puts.rate(count), 1.1)
		}
	}
	return nil
}

func (b isolatedBench) reportObjects(name string, m medium, f objectFigures) {
	count := float64(b.objectCount())
	put, get := 1000*f.puts.cpuSeconds()/count, 1000*f.gets.cpuSeconds()/count
	fmt.Printf("  %-34s on %-8s  PUT %5.1f/s %6.1f ms of CPU   GET %6.1f/s %5.1f ms of CPU   %4.0f MB\n", name, m,
		f.puts.rate(count), put, f.gets.rate(count), get, slices.Concat(f.puts, f.gets).anonymousMB())
	b.rows.add(fmt.Sprintf("on %s: PUTs / GETs per second", m), f.puts.rate(count), f.gets.rate(count))
	b.rows.add(fmt.Sprintf("on %s: CPU per PUT / GET, in ms", m), put, get)
}

// benchLimitBytes is the memory limit of a small container.
const benchLimitBytes = 256 << 20

// limitedMemory compares machines that have a memory limit with machines that have none.
func (b isolatedBench) limitedMemory() error {
	count := float64(b.objectCount())
	for _, kind := range []fleetKind{oneWeed, threeWeeds} {
		err := b.on(onTmpfs, func() (err error) { // a disk would hide a loss of speed
			fleets := make([]*fleet, 2)
			if fleets[0], err = b.startFleet(kind); err == nil {
				err = withMemoryLimit(benchLimitBytes, func() (err error) {
					fleets[1], err = b.startFleet(kind)
					return err
				})
			}
			if err != nil {
				return err
			}
			figures, err := b.objectTurns(fleets)
			if err != nil {
				return err
			}
			var memory, rates [2]float64
			for i, f := range figures {
				memory[i], rates[i] = slices.Concat(f.puts, f.gets).anonymousMB(), f.puts.rate(count)
				b.rows.add("most anonymous memory of a machine, in MB", memory[i])
				b.rows.add("PUTs of 16 MiB per second", rates[i])
			}
			b.note("anonymous memory of a machine, "+kind.name+", without a limit", memory[0], "MB")
			b.atMost("with a limit of 256 MiB", memory[1], 128, "MB")
			b.ratio("rate of PUTs with the limit, against none", rates[1]/rates[0], 0.8)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
