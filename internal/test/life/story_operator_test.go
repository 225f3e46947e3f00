//go:build integration

package life

import (
	"slices"
	"strconv"
)

// operate follows one page of the manual. It reports whether that page applies to the store.
func (s *story) operate() bool {
	return pick(s, []func() bool{s.convert, s.grow, s.addDisk, s.removeDisk, s.replaceMachine, s.moveAll, s.changeSecret, s.migrate,
		s.switchErasure, s.backUp, s.loseTooManyDisks, s.loseTwoMachines, s.useMirror})()
}

func (s *story) isLone() bool { return len(s.machines) == 1 }

// restartOneByOne calls whileDown for each machine.
func (s *story) restartOneByOne(whileDown func(machine string)) {
	for _, m := range s.machines {
		s.say("stop", m)
		whileDown(m)
		s.say("start", m)
		s.say("synced", m)
		s.length += settleTime / 2
	}
}

func (s *story) upgrade() bool {
	s.say("install new")
	s.restartOneByOne(func(string) {})
	s.checkStripes()
	s.say("shell store.upgrade -yes")
	s.isOld, s.hasOldFormat = false, false
	return true
}

// copyAll gives the blobs of a store that had one copy a second copy.
func (s *story) copyAll() {
	if !s.isRedundant {
		s.say("shell volume.copies -replication=001 -yes")
	}
	s.isRedundant = true
}

// convert goes from -dir to -disks.
func (s *story) convert() bool {
	if s.hasDisksFlag {
		return false
	}
	s.hasDisksFlag = true
	s.restartOneByOne(func(m string) { s.addDisks(m, map[bool]int{true: 3, false: 1}[s.isLone()]) })
	s.copyAll()
	return true
}

// grow goes from one machine to three.
func (s *story) grow() bool {
	if !s.isLone() || s.losses > 0 {
		return false
	}
	s.say("stop a")
	s.machines = []string{"a", "b", "c"}
	for _, m := range s.machines[1:] {
		s.addDisks(m, min(len(s.disks["a"]), 2))
	}
	s.each("start", s.machines)
	s.copyAll()
	s.length += 2 * settleTime
	return true
}

func (s *story) addDisk() bool {
	m := pick(s, s.machines)
	if !s.hasDisksFlag || len(s.disks[m]) >= 8 {
		return false
	}
	s.say("stop", m)
	s.addDisks(m, 1)
	s.say("start", m)
	s.say("synced", m)
	s.say("shell volume.balance")
	return true
}

// removeDisk needs a disk to spare. If every other disk has a piece of the same volume or set, the encoder has to choose a narrower scheme.
func (s *story) removeDisk() bool {
	if !s.isLone() || len(s.disks["a"]) < max(4, 2*s.losses+2) || s.wasCoding && !s.hasErasure() {
		return false
	}
	s.drainAndRemove(pick(s, s.disks["a"]))
	if s.chance(2) { // the new disk gets the port that has become free
		s.settle()
		s.addDisk()
	}
	return true
}

// drainAndRemove restarts the machine only after the last drain, so no start can repair what a drain has left undone.
func (s *story) drainAndRemove(disks ...string) {
	s.disks["a"] = slices.DeleteFunc(slices.Clone(s.disks["a"]), func(name string) bool { return slices.Contains(disks, name) })
	s.each("drain", disks)
	s.say("stop a")
	s.each("remove", disks)
	s.say("start a")
	s.each("forget", disks)
}

// renewAllDisks adds as many disks as a small machine has, and drains the old disks one by one.
func (s *story) renewAllDisks() bool {
	old := s.disks["a"]
	if !s.isLone() || !s.hasDisksFlag || len(old) > 5 {
		return false
	}
	s.say("stop a")
	s.addDisks("a", len(old))
	s.say("start a")
	s.say("synced a")
	s.drainAndRemove(old...)
	return true
}

// rewind needs the whole store on its disks.
func (s *story) rewind() bool {
	if s.hasPostgres || s.hasMirror {
		return false
	}
	s.prepareColumns()
	s.say("rewind")
	s.say("restore")
	return true
}

// whileStopped takes one step on any stopped machine.
func (s *story) whileStopped(verb string) {
	m := pick(s, s.machines)
	s.say("stop", m)
	s.say(verb, m)
	s.say("start", m)
}

// tryBackupInPlace needs other machines that go on. A mirror would take the trial for its site.
func (s *story) tryBackupInPlace() bool {
	if s.isLone() || s.hasMirror {
		return false
	}
	s.say("backup")
	s.whileStopped("trial")
	return true
}

func (s *story) meetStrangersDisk() bool {
	if s.hasDisksFlag {
		s.whileStopped("stranger")
	}
	return s.hasDisksFlag
}

// returnOldDisk replaces a disk, and later adds the old disk at another path.
func (s *story) returnOldDisk() bool {
	m := pick(s, s.machines)
	if !s.hasDisksFlag {
		return false
	}
	s.lastDisk[m]++
	path := m + strconv.Itoa(s.lastDisk[m])
	s.say("stop", m)
	s.say("shelve", pick(s, s.disks[m]), path)
	s.say("start", m)
	s.settle()
	s.say("stop", m)
	s.say("unshelve", path)
	s.say("start", m)
	s.disks[m] = append(s.disks[m], path)
	return true
}

func (s *story) replaceMachine() bool {
	if s.isLone() {
		return false
	}
	m := pick(s, s.machines)
	s.say("large", pick(s, s.disks[m]))
	s.say("margin machines")
	s.say("kill", m)
	s.say("serve")
	s.each("swap", s.disks[m])
	s.wait(0, 10)
	s.say("start", m)
	return true
}

// moveAll gives all machines new addresses. A mirror would have to be told the new endpoint.
func (s *story) moveAll() bool {
	if s.hasMirror {
		return false
	}
	s.each("stop", s.machines)
	s.each("move", s.machines)
	s.each("start", s.machines)
	return true
}

// changeSecret restarts a machine that keeps its own secret after each change. Servers reload the file of -secretFile by themselves.
func (s *story) changeSecret() bool {
	for _, change := range []string{"add", "swap", "drop"} {
		if change == "drop" {
			s.say("shell secret.reseal")
		}
		if !s.isLone() {
			s.say("secret", change)
			s.wait(3, 3)
			continue
		}
		s.say("stop a")
		s.say("secret", change)
		s.startWithLateDisk(s.machines, "")
		s.settle()
	}
	return !s.isLone()
}

func (s *story) migrate() bool {
	if s.hasPostgres {
		return false
	}
	if s.hasPostgres = true; s.isRedundant {
		s.say("migrate")
		s.each("stop", s.machines)
	} else {
		s.say("stop a")
		s.say("migrate")
	}
	s.each("start", s.machines)
	return true
}

func (s *story) switchErasure() bool {
	if !s.isRedundant {
		return false
	}
	s.isCoding, s.isErasureOff, s.wasCoding = !s.isCoding, s.isCoding, true
	s.say("flag -erasure=" + map[bool]string{true: "auto", false: "off"}[s.isCoding])
	s.restartOneByOne(func(string) {})
	s.wait(5, 10)
	return true
}

// switchStripes turns stripes off, and mostly on again, so that the later faults meet their writers.
func (s *story) switchStripes() bool {
	s.areStripesOff = !s.areStripesOff
	s.say("flag -erasure.stripes=" + strconv.FormatBool(!s.areStripesOff))
	s.restartOneByOne(func(string) {})
	if s.areStripesOff && !s.chance(3) {
		s.settle()
		s.switchStripes()
	}
	return true
}

func (s *story) maySurviveTwo() bool { return s.isLone() && len(s.disks["a"]) >= 5 }

// changeLosses sets the number of disks that may fail. The machine may be killed while the seats and the volumes change.
func (s *story) changeLosses() bool {
	if !s.maySurviveTwo() {
		return false
	}
	s.losses, s.wasCoding = map[bool]int{true: 1, false: 2}[s.losses == 2], true
	s.say("shell store.survive -yes", strconv.Itoa(s.losses))
	if s.has("kill") {
		s.wait(0, 12)
		s.say("kill a")
		s.say("start a")
	}
	s.say("margin", strconv.Itoa(s.losses))
	s.length += 2 * settleTime
	return true
}

func (s *story) backUp() bool {
	s.say("backup")
	s.wait(1, 3)
	s.say("restore")
	s.length += settleTime
	return true
}

// loseTooManyDisks takes one disk more than the store claims to survive.
func (s *story) loseTooManyDisks() bool {
	if !s.isLone() || len(s.disks["a"]) < 4 {
		return false
	}
	lost := s.someDisks(max(s.losses, 1) + 1)
	s.say("rest")
	s.say("kill a")
	s.each("unmount", lost)
	s.say("recover a")
	s.each("swap", lost)
	s.say("start a")
	s.say("losses")
	s.length += 2 * settleTime
	return true
}

func (s *story) loseTwoMachines() bool {
	if s.isLone() {
		return false
	}
	kept := pick(s, s.machines)
	s.say("rest")
	s.each("kill", s.machines)
	s.say("recover", kept)
	s.say("start", kept)
	for _, m := range s.machines {
		if m != kept {
			s.each("swap", s.disks[m])
			s.say("start", m)
		}
	}
	s.say("losses")
	s.length += 2 * settleTime
	return true
}

// useMirror does what a second site is for.
func (s *story) useMirror() bool {
	if !s.hasMirror {
		return false
	}
	switch step := pick(s, []string{"promote mirror", "failover", "attack", "outage 15s"}); step {
	case "promote mirror", "failover":
		s.say(step)
		s.wait(3, 8)
		s.say("promote home")
	default:
		s.say(step)
		s.length += settleTime
	}
	return true
}
