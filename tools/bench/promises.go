package main

import (
	"fmt"
)

// cpuOfPutAndGet measures the volume server alone: 1 KiB puts and gets.
func (b *bench) cpuOfPutAndGet() error {
	s, r, err := b.startFilled(b.blobs, 1024)
	if err != nil {
		return err
	}
	bare, err := b.startBare()
	if err != nil {
		return err
	}
	for _, connections := range []int{16, 64} {
		yardstick, err := b.cost(bare.addr, "", connections, bare)
		if err != nil {
			return err
		}
		b.note(fmt.Sprintf("CPU of a bare fasthttp server per 1 KiB GET, %d connections", connections), yardstick[0], "µs")
		var puts, gets []float64
		for range b.rounds {
			put, err := b.cost(s.volume.addr, putScript(r), connections, s.volume)
			if err != nil {
				return err
			}
			get, err := b.cost(s.volume.addr, getScript(r), connections, s.volume)
			if err != nil {
				return err
			}
			puts, gets = append(puts, put[0]), append(gets, get[0])
		}
		if connections == 16 {
			b.rows.add("CPU of a volume server per PUT / GET of 1 KiB, in µs", median(puts), median(gets))
			b.rows.add("CPU of a bare fasthttp server per GET, in µs", yardstick[0])
		}
		b.atMost(fmt.Sprintf("CPU of the volume server per 1 KiB PUT, %d connections", connections), median(puts), 25, "µs")
		b.atMost(fmt.Sprintf("CPU of the volume server per 1 KiB GET, %d connections", connections), median(gets), 18, "µs")
	}
	return nil
}

// startFilled starts a store that holds a blob of sizeBytes under each of count fids.
func (b *bench) startFilled(count, sizeBytes int) (s *store, r fidRange, err error) {
	if s, err = b.startStore("never"); err != nil {
		return nil, r, err
	}
	if r, err = s.assign(count); err != nil {
		return nil, r, err
	}
	return s, r, fillRange("http://"+s.volume.addr, r, sizeBytes)
}
