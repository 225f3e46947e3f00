//go:build integration

package life

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// layouts are the kinds of store with which a life begins.
var layouts = []string{"directory", "disks", "machines", "machines-with-disks", "postgres", "two-sites", "survive"}

var features = []string{"versions", "locks", "lifecycle", "encryption", "multipart", "copies", "conditions", "files", "blobs", "keys"}

// A story is the steps of a life. It is told before the life begins, and depends only on the seed.
type story struct {
	random *rand.Rand
	steps  []string
	length time.Duration // an estimate
	faults []string      // the kinds that this life has

	// The store as the steps so far have left it.
	machines                                []string
	disks                                   map[string][]string
	lastDisk                                map[string]int
	hasDisksFlag, hasPostgres, hasMirror    bool
	isOld, isCoding, wasCoding, isRedundant bool
	losses                                  int // that the store is set to survive, or 0
}

// settleTime is about what a recovery and its checks take.
const settleTime = 12 * time.Second

// tell returns the steps of a life. With fromRelease, the life may begin with the last release.
func tell(seed uint64, layout string, length time.Duration, fromRelease bool) []string {
	s := &story{random: rand.New(rand.NewPCG(seed, 0)), disks: map[string][]string{}, lastDisk: map[string]int{}}
	// A life that has everything hides some faults: each kind then happens too rarely, and another kind may repair its damage.
	s.faults = s.some([]string{"kill", "powercut", "pause", "cut", "fill", "freeze", "fail", "late", "flip volumes", "flip metadata", "rollback"})
	s.begin(layout, fromRelease && s.chance(3))
	for s.length < length-3*settleTime {
		episodes := []func() bool{s.restartWithFaults, s.restartWithFaults, s.faultsWhileRunning, s.faultsWhileRunning, s.operate, s.operate}
		if s.hasMirror {
			episodes = append(episodes, s.useMirror, s.useMirror)
		}
		if layout == "survive" {
			episodes = append(episodes, s.changeLosses, s.failTwoDisks, s.failTwoDisks)
		}
		if s.isOld {
			episodes = []func() bool{s.upgrade}
		}
		if pick(s, episodes)() {
			s.settle()
		}
	}
	if s.isOld && s.upgrade() {
		s.settle()
	}
	s.say("exercise")
	if s.chance(2) {
		s.say("churn 8")
	}
	return s.steps
}

func pick[T any](s *story, from []T) T { return from[s.random.IntN(len(from))] }

// chance is true once in n times.
func (s *story) chance(n int) bool { return s.random.IntN(n) == 0 }

func (s *story) some(all []string) []string {
	return slices.DeleteFunc(slices.Clone(all), func(string) bool { return s.chance(2) })
}

// has reports whether a kind of fault happens now.
func (s *story) has(fault string) bool { return slices.Contains(s.faults, fault) && !s.chance(3) }

func (s *story) say(words ...string) {
	s.steps, s.length = append(s.steps, strings.Join(words, " ")), s.length+time.Second/2
}

func (s *story) wait(least, most int) {
	seconds := least + s.random.IntN(most-least+1)
	s.say(fmt.Sprintf("wait %ds", seconds))
	s.length += time.Duration(seconds) * time.Second
}

func (s *story) settle() {
	s.say("settle")
	s.length += settleTime
}

func (s *story) each(verb string, names []string) {
	for _, name := range names {
		s.say(verb, name)
	}
}

func (s *story) addDisks(machine string, n int) {
	for range n {
		s.lastDisk[machine]++
		name := fmt.Sprint(machine, s.lastDisk[machine])
		s.disks[machine] = append(s.disks[machine], name)
		s.say("add", name)
	}
}

func (s *story) allDisks() (all []string) {
	for _, m := range s.machines {
		all = append(all, s.disks[m]...)
	}
	return all
}

func (s *story) begin(layout string, fromRelease bool) {
	if s.isOld = fromRelease; fromRelease {
		s.say("install release")
	}
	shape := layout
	if layout == "postgres" || layout == "two-sites" {
		shape = pick(s, layouts[:3])
	}
	s.machines, s.isRedundant = []string{"a"}, shape != "directory"
	disks := map[string]int{"directory": 1, "disks": 3 + s.random.IntN(6), "machines": 1, "machines-with-disks": 2}[shape]
	if shape == "survive" {
		disks = 5 + s.random.IntN(4)
	}
	if strings.HasPrefix(shape, "machines") {
		s.machines = []string{"a", "b", "c"}
	}
	for _, m := range s.machines {
		s.addDisks(m, disks)
	}
	s.hasDisksFlag = disks > 1
	if s.hasPostgres = layout == "postgres"; s.hasPostgres {
		s.say("postgres")
	}
	if s.isRedundant && s.chance(2) {
		s.isCoding, s.wasCoding = true, true
		s.say("flag -erasure=auto")
	}
	if shape == "survive" && !s.isOld {
		s.losses, s.wasCoding = 2, true
		s.say("flag -survive=2")
	}
	s.each("start", s.machines)
	s.say(append([]string{"clients"}, s.some(features)...)...)
	if s.hasMirror = layout == "two-sites"; s.hasMirror {
		s.say("mirror")
	}
	s.wait(5, 10)
	s.settle()
}

// restartWithFaults takes a machine or the whole store down, and lets its disks come back damaged, older or late.
func (s *story) restartWithFaults() bool {
	down := []string{pick(s, s.machines)}
	if s.chance(3) {
		down = s.machines
	}
	harmed, harm := pick(s, s.disks[down[0]]), ""
	if kinds := slices.DeleteFunc([]string{"flip volumes", "flip metadata", "rollback"}, func(kind string) bool { return !s.has(kind) }); s.isRedundant && len(kinds) > 0 {
		harm = pick(s, kinds)
	}
	switch {
	case harm == "rollback": // after a crash, the last change may be only on this disk and on the late one
		s.say("snapshot", harmed)
		s.wait(4, 8)
		s.say("margin")
		s.each("stop", down)
	case s.has("powercut"):
		s.marginIf(harm != "")
		s.say(append([]string{"powercut"}, down...)...)
	case s.has("kill"):
		s.marginIf(harm != "")
		s.each("kill", down)
	default:
		s.marginIf(harm != "")
		s.each("stop", down)
	}
	if verb, what, _ := strings.Cut(harm, " "); harm != "" {
		s.say(strings.TrimSpace(verb + " " + harmed + " " + what))
	}
	s.startWithLateDisk(down, harmed)
	return true
}

func (s *story) marginIf(needed bool) {
	if needed {
		s.say("margin")
	}
}

func (s *story) startWithLateDisk(down []string, except string) {
	others := slices.DeleteFunc(slices.Clone(s.disks[pick(s, down)]), func(name string) bool { return name == except })
	if !s.hasDisksFlag || !s.has("late") {
		s.each("start", down)
		return
	}
	late := pick(s, others)
	s.say("unmount", late)
	s.each("start", down)
	s.wait(12, 25)
	s.say("repair", late)
}

// passingFault begins a fault that loses nothing, and returns the step that ends it, or "".
func (s *story) passingFault(spared ...string) (end string) {
	disk, m := pick(s, s.allDisks()), pick(s, s.machines)
	for _, i := range s.random.Perm(4) {
		switch verb := []string{"fill", "freeze", "pause", "cut"}[i]; {
		case !s.has(verb):
		case i < 2 && !slices.Contains(spared, disk):
			s.say(verb, disk)
			return "repair " + disk
		case i >= 2 && !slices.Contains(spared, m) && (verb == "pause" || len(s.machines) > 1):
			s.say(verb, m)
			return "resume " + m
		}
	}
	return ""
}

func (s *story) faultsWhileRunning() bool {
	var ends, hit []string
	begin := func() {
		if end := s.passingFault(hit...); end != "" {
			_, name, _ := strings.Cut(end, " ")
			ends, hit = append(ends, end), append(hit, name)
		}
	}
	finish := func() {
		for _, i := range s.random.Perm(len(ends)) {
			s.say(ends[i])
		}
		ends, hit = nil, nil
	}
	if !s.isRedundant || !s.has("fail") {
		if begin(); len(ends) == 0 {
			return false
		}
		s.wait(3, 12)
		begin()
		s.wait(5, 25)
		finish()
		return true
	}
	for range 1 + s.random.IntN(2) { // the second disk fails as soon as the console allows it
		dead := pick(s, s.allDisks())
		s.say("margin")
		s.say("fail", dead)
		hit = []string{dead}
		begin()
		s.wait(2, 15)
		finish()
		s.replace(dead)
		if s.has("kill") { // during the rebuild
			m := pick(s, s.machines)
			s.wait(0, 2)
			s.say("kill", m)
			s.say("start", m)
		}
		s.length += settleTime
	}
	return true
}

// failTwoDisks takes two disks as soon as the console allows it. The second one dies, or has bad sectors that the rebuild meets.
func (s *story) failTwoDisks() bool {
	if s.losses < 2 {
		return s.changeLosses()
	}
	two := s.someDisks(2)
	s.say("margin 2")
	if s.chance(3) {
		s.say("stop a")
		s.say("flip", two[1], "volumes")
		s.say("start a")
		two = two[:1]
	}
	s.each("fail", two)
	s.wait(5, 20)
	for _, dead := range two {
		s.replace(dead)
	}
	s.length += settleTime
	return true
}

func (s *story) someDisks(n int) (names []string) {
	for _, i := range s.random.Perm(len(s.disks["a"]))[:n] {
		names = append(names, s.disks["a"][i])
	}
	return names
}

func (s *story) replace(disk string) {
	if s.hasDisksFlag {
		s.say("swap", disk)
		s.say("replace", disk)
		return
	}
	s.say("kill", disk[:1])
	s.say("swap", disk)
	s.say("start", disk[:1])
}
