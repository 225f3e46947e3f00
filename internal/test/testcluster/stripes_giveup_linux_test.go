//go:build integration

package testcluster_test

import (
	"testing"

	"weed/internal/test/loopdisk"
)

func TestGivingUpTwoDeadDisksCountsAllLostObjects(t *testing.T) {
	s := startFourDisks(t, "2G", loopdisk.New)
	if s == nil {
		return
	}
	s.put(12)
	dead := s.disks[2:]
	for _, d := range dead {
		d.Fail()
	}
	s.awaitStatus("large objects can't be read", true)
	s.awaitWeed(s.m, "check", 1, "s3://bkt/object0", "Delete nothing yet")
	forget := []string{"disk forget " + s.serverOf(dead[0]) + " " + dead[0].Dir, "disk forget " + s.serverOf(dead[1]) + " " + dead[1].Dir}
	s.awaitWeed(s.m, "disk giveup -yes", 1, forget...)
	for _, command := range forget {
		s.awaitWeed(s.m, command+" -yes", 0, "is given up")
	}
	s.awaitShell(s.m, "disk.giveup -yes", "is given up")
	s.awaitStatus("the data of 13 files and objects is lost", true) // the store began with one object
}
