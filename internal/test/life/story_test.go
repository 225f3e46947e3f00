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

	isErasureOff, areStripesOff bool // by a flag
	hasOldFormat                bool // of 0.6.0, which has no stripes
	wroteStripes                bool // when the store has last settled

	sectors    int // that have gone bad
	hasLostTwo bool
}

// settleTime is about what a recovery and its checks take.
const settleTime = 12 * time.Second

// tell returns the steps of a life. With fromRelease, the life may begin with a release: the last one for an odd seed, and else 0.6.0.
func tell(seed uint64, layout string, length time.Duration, fromRelease bool) []string {
	s := &story{random: rand.New(rand.NewPCG(seed, 0)), disks: map[string][]string{}, lastDisk: map[string]int{}}
	// A life that has everything hides some faults: each kind then happens too rarely, and another kind may repair its damage.
	s.faults = s.some([]string{"kill", "powercut", "pause", "cut", "fill", "freeze", "fail", "late", "flip volumes", "flip metadata", "rollback", "clock"})
	s.isOld = fromRelease && s.chance(3)
	s.hasOldFormat = s.isOld && seed%2 == 0
	s.begin(layout)
	for s.length < length-3*settleTime {
		episodes := []func() bool{s.restartWithFaults, s.restartWithFaults, s.faultsWhileRunning, s.faultsWhileRunning, s.operate, s.operate, s.breakSector, s.wrongClock}
		if s.hasMirror {
			episodes = append(episodes, s.useMirror, s.useMirror)
		}
		if layout == "survive" {
			episodes = append(episodes, s.changeLosses, s.failTwoDisks, s.failTwoDisks)
		}
		if s.hasErasure() {
			episodes = append(episodes, s.switchStripes)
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
	// The episodes that a layout is for must not depend on luck, however short the life is.
	for layout == "survive" && s.maySurviveTwo() && !s.hasLostTwo {
		s.failTwoDisks()
		s.settle()
	}
	for s.sectors < 2 {
		s.breakSector()
		s.settle()
	}
	// These episodes come last, so that the seeds of earlier failures keep their steps.
	rare := []func() bool{s.tryBackupInPlace, s.meetStrangersDisk, s.returnOldDisk, s.rewind, s.renewAllDisks}
	if slices.ContainsFunc(s.random.Perm(len(rare)), func(i int) bool { return rare[i]() }) {
		s.settle()
	}
	s.say("copy")
	s.settle()
	s.prepareColumns()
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
	s.awaitFullMargin()
	s.length += settleTime
	if s.writesStripes() != s.wroteStripes {
		s.checkStripes()
	}
}

// checkStripes requires that large objects get stripes, or that they get none.
func (s *story) checkStripes() {
	s.wroteStripes = s.writesStripes()
	s.say(map[bool]string{true: "stripes", false: "unstriped"}[s.wroteStripes])
}

func (s *story) hasErasure() bool { return s.isCoding || s.losses > 0 && !s.isErasureOff }

func (s *story) writesStripes() bool { return s.hasErasure() && !s.areStripesOff && !s.hasOldFormat }

// logs returns the kinds of log that can get a bad sector.
func (s *story) logs() []string {
	if s.wroteStripes {
		return []string{".dat", "column", "column"}
	}
	return []string{".dat"}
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

func (s *story) begin(layout string) {
	if s.hasOldFormat {
		s.say("install 0.6.0")
	} else if s.isOld {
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
	if s.chance(2) { // no rebuild then hides that the store fails while a disk is out
		s.say("flag -master.repairDelay=1h")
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
	if len(down) < len(s.machines) {
		s.say("serve")
	}
	if harm == "" {
		harmed = ""
	}
	s.startWithLateDisk(down, harmed)
	return true
}

// wrongClock boots one machine or the whole store in another year.
func (s *story) wrongClock() bool {
	if !s.has("clock") {
		return false
	}
	s.say("clock", pick(s, []string{"1970", "ahead"}), pick(s, []string{pick(s, s.machines), strings.Join(s.machines, " ")}))
	s.length += 2 * settleTime
	return true
}

func (s *story) marginIf(needed bool) {
	if needed {
		s.say("margin")
	}
}

// startWithLateDisk may hold back a disk other than the harmed one, which is "" for none.
func (s *story) startWithLateDisk(down []string, harmed string) {
	others := slices.DeleteFunc(slices.Clone(s.disks[pick(s, down)]), func(name string) bool { return name == harmed })
	if !s.hasDisksFlag || !s.has("late") {
		s.each("start", down)
		return
	}
	late := pick(s, others)
	s.say("unmount", late)
	s.each("start", down)
	s.wait(12, 25)
	if harmed == "" {
		s.serveDespite(late)
	}
	s.say("repair", late)
}

// serveDespite requires service if the store promises to survive the loss of these disks and machines.
func (s *story) serveDespite(hit ...string) {
	survives := !slices.ContainsFunc(hit, func(name string) bool { return name[0] != hit[0][0] })
	if s.isLone() {
		survives = s.isRedundant && !slices.Contains(hit, "a") && len(hit) <= max(s.losses, 1)
	}
	if survives {
		s.say("serve")
	}
}

// awaitFullMargin waits until the store promises all that serveDespite expects.
func (s *story) awaitFullMargin() {
	switch {
	case !s.isLone():
		s.say("margin machines")
	case s.losses == 2:
		s.say("margin 2")
	case s.isRedundant:
		s.say("margin")
	}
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
		s.serveDespite(hit...)
		s.wait(3, 12)
		begin()
		s.wait(5, 25)
		s.serveDespite(hit...)
		finish()
		return true
	}
	for range 1 + s.random.IntN(2) { // the second disk fails as soon as weed status allows it
		dead := pick(s, s.allDisks())
		s.awaitFullMargin()
		if s.chance(2) {
			s.say("large", dead)
		}
		s.say("fail", dead)
		s.say("serve")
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

// failTwoDisks takes two disks as soon as weed status allows it. The second one dies, or has damage that the rebuild meets.
func (s *story) failTwoDisks() bool {
	if s.losses < 2 {
		return s.changeLosses()
	}
	two := s.someDisks(2)
	s.say("shards")
	s.prepareColumns()
	s.say("large", two[0])
	s.say("margin 2")
	switch s.random.IntN(5) {
	case 0:
		s.say("stop a")
		s.say("flip", two[1], "volumes")
		s.say("start a")
		two = two[:1]
		s.each("fail", two)
	case 1:
		two = two[:1]
		s.each("fail", two)
		s.sector(pick(s, append(s.logs(), ".shard")), pick(s, places))
	default:
		s.each("fail", two)
		s.hasLostTwo = true
	}
	s.say("serve")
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

// prepareColumns gives the next fault stripes to hit. The earlier sets may have been lost or dissolved.
func (s *story) prepareColumns() {
	if s.wroteStripes && s.steps[len(s.steps)-1] != "stripes" {
		s.say("stripes")
	}
}

var places = []string{"start", "middle", "end"}

func (s *story) sector(words ...string) {
	s.sectors++
	s.say("sector", strings.TrimSpace(strings.Join(words, " ")))
}

// breakSector gives one file a bad sector, which a running server meets, or a server that starts.
func (s *story) breakSector() bool {
	if s.losses < 2 && s.chance(4) {
		return s.breakOnlyCopy()
	}
	endings, manners := []string{".idx", ".crc"}, []string{"", "", "slow"} // the log has all that these files have
	if s.isRedundant {
		endings, manners = slices.Concat(endings, s.logs(), []string{".dat", ".shard", "raft.db"}), append(manners, "stays")
		if !s.hasPostgres {
			endings = append(endings, "filer.db")
		}
	}
	ending := pick(s, endings)
	if ending == ".shard" {
		s.say("shards")
		s.wasCoding = true
	}
	s.prepareColumns()
	var down []string
	if s.chance(2) {
		down = s.machines
		if s.isLone() && !s.has("powercut") {
			s.say("stop a")
		} else { // if machines stopped one by one, the last one could have the only current copy
			s.say(append([]string{"powercut"}, down...)...)
		}
	}
	s.sector(ending, pick(s, places), pick(s, manners))
	s.each("start", down)
	s.say("serve")
	return true
}

// breakOnlyCopy goes beyond the promise: a log gets a bad sector while it may have no other copy.
func (s *story) breakOnlyCopy() bool {
	s.prepareColumns()
	s.say("rest")
	dead := pick(s, s.allDisks())
	if s.isRedundant {
		s.say("fail", dead)
	}
	s.sector(pick(s, s.logs()), "middle")
	if s.isRedundant {
		s.replace(dead)
	}
	s.say("losses")
	s.length += 2 * settleTime
	return true
}
