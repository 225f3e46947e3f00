package main

import (
	"errors"
	"net/http"
)

// The rows of the table for the README's layouts with -survive=1.
const (
	fourLarge  = "four modelled disks: PUT / cold GET of 16 MiB, in MB per second"
	fourSmall  = "four modelled disks: PUTs of 64 KiB per second"
	threeLarge = "three machines on flash: PUT / GET of 16 MiB, in MB per second"
)

// surviveOne compares the README's two layouts and MinIO with one parity shard.
func (b isolatedBench) surviveOne() error {
	if err := b.eachSurvivor(1, nil, func(s survivor) error { return s.run(benchDisks, s.everydayJobs) }); err != nil {
		return err
	}
	fleets, err := b.threeWithStripes()
	if err != nil {
		return err
	}
	return b.compareOnFlash(fleets, threeLarge)
}

func (s survivor) everydayJobs() error {
	const smallObjects, reads = 320, 48
	if err := s.disks.undelayed(s.warmUp); err != nil {
		return err
	}
	puts, err1 := s.largePuts(0)
	small, err2 := s.requests(http.MethodPut, surviveClients, 64<<10, shuffled(smallObjects))
	if err := errors.Join(err1, err2, s.disks.undelayed(s.coldStart)); err != nil {
		return err
	}
	gets, err := s.requests(http.MethodGet, surviveClients, 16<<20, shuffled(reads))
	s.report(fourLarge, goal{value: puts}, goal{value: reads * 16 << 20 / 1e6 / gets.clock.Seconds()})
	s.report(fourSmall, goal{value: smallObjects / small.clock.Seconds()})
	return err
}
