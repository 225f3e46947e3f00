//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"html"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

const allRight = "Everything is all right."

var (
	findingPattern = regexp.MustCompile(`(?s)<div class="finding (\w+)">(.*?)</div>`)
	// A banner's command is dropped with the tags. It offers to replace any broken disk, but a disk that works again has to return by itself.
	tagPattern    = regexp.MustCompile(`\s*(<code>[^<]*</code>\s*|<[^>]*>\s*)+`)
	marginPattern = regexp.MustCompile(`(Disks|Machines) that may fail</dt><dd><b>(\d+)</b>([^<]*)`)
)

// An overview is the first page of the console.
type overview struct {
	findings []string
	margins  map[string]string // by "Disks" and "Machines": the number, and the reason
}

func (s *store) overview(turn int) (o overview, _ error) {
	a := s.send(blobPort, turn, http.MethodGet, "/ui/", nil)
	if a.Status != http.StatusOK {
		return o, a.Err()
	}
	for _, found := range findingPattern.FindAllSubmatch(a.Body, -1) {
		o.findings = append(o.findings, strings.TrimSpace(html.UnescapeString(tagPattern.ReplaceAllString(string(found[2]), " "))))
	}
	o.margins = map[string]string{}
	for _, found := range marginPattern.FindAllStringSubmatch(string(a.Body), -1) {
		o.margins[found[1]] = found[2] + " " + found[3]
	}
	return o, nil
}

// problems leaves out the advice that this life does not follow. A single machine stays open, because the last release has no -closed.
func (o *overview) problems() []string {
	return slices.DeleteFunc(slices.Clone(o.findings), func(text string) bool {
		return text == allRight || strings.Contains(text, "will be full on") || strings.Contains(text, "store.upgrade") || strings.Contains(text, "-closed") ||
			strings.Contains(text, "The store's number counts")
	})
}

// margin returns an error unless so many disks or machines may fail. With -dir, a machine has one disk.
func (o *overview) margin(unit string, losses int) error {
	text, found := o.margins[unit]
	if !found {
		text = o.margins["Machines"]
	}
	if text == "" || int(text[0]-'0') < losses {
		return fmt.Errorf("the console says: %s that may fail: %s %q", unit, text, o.findings)
	}
	return nil
}

// awaitMargin returns as soon as the console allows a loss. The story then takes a disk or a machine.
func (l *life) awaitMargin(args []string) {
	unit := map[bool]string{false: "Disks", true: "Machines"}[slices.Contains(args, "machines")]
	losses := map[bool]int{false: 1, true: 2}[slices.Contains(args, "2")]
	l.await("the console allows a loss", 2*patience, func() error {
		l.restartEnded()
		o, err := l.home.overview(0)
		if err != nil {
			return err
		}
		l.followAdvice(&o)
		return o.margin(unit, losses)
	})
}

// failingTime is how long clients may fail while the store says that all is well.
const failingTime = 30 * time.Second

// watchTruth asks the console and weed health while no large object can be stored.
func (c *clients) watchTruth() {
	for pause.For(c.ctx, 3*time.Second) {
		if time.Since(time.Unix(0, c.lastWrite.Load())) < failingTime || !c.gate.TryRLock() {
			continue
		}
		o, err := c.home.overview(0)
		isGreen, isSynced := err == nil && len(o.problems()) == 0, c.home.checkSynced() == nil
		if isGreen || isSynced {
			// The store may have recovered just now.
			a := c.storeOf(objectPort).send(objectPort, 0, http.MethodPut, "/objects/probe", make([]byte, 8192))
			if !succeeded(a) && time.Since(time.Unix(0, c.lastWrite.Load())) >= failingTime && c.stillClaims(isGreen) {
				c.violate("truth", "clients have failed for %v, last with %v. The console is green: %v. weed health -synced passes: %v",
					failingTime, a.Err(), isGreen, isSynced)
			}
		}
		c.gate.RUnlock()
	}
}

// stillClaims repeats the claim of health after a failed write, because the next fault may have begun in between.
func (c *clients) stillClaims(byConsole bool) bool {
	if !byConsole {
		return c.home.checkSynced() == nil
	}
	o, err := c.home.overview(0)
	return err == nil && len(o.problems()) == 0
}

// restartEnded does what systemd does with a server that has ended.
func (l *life) restartEnded() {
	for _, m := range l.home.machines {
		if m.ended != nil && m.hasEnded() {
			l.t.Logf("the server of %s has ended by itself, and is started again", m.name)
			l.awaitEnd(m)
			l.home.start(m)
		}
	}
}

// advicePattern matches the commands that a message may name to make the store whole. None of them gives acknowledged data up.
var advicePattern = regexp.MustCompile(`\b((volume\.|weed disk )reclaim\b|(disk\.|weed disk )replace /\S*\w)`)

var inShell = strings.NewReplacer("weed disk reclaim", "volume.reclaim -yes", "volume.reclaim", "volume.reclaim -yes", "weed disk replace", "disk.replace")

func (l *life) followAdvice(o *overview) {
	for _, command := range advicePattern.FindAllString(strings.Join(o.problems(), " "), -1) {
		out, _ := l.home.tryShell(inShell.Replace(command))
		l.t.Logf("the console has advised %s: %s", command, out)
	}
}

// checkWhole returns an error unless every machine says that all is well.
func (l *life) checkWhole() error {
	l.restartEnded()
	for turn := range l.home.machines {
		o, err := l.home.overview(turn)
		if err != nil {
			return err
		}
		if problems := o.problems(); len(problems) > 0 {
			l.followAdvice(&o)
			return fmt.Errorf("the console says: %q", problems)
		}
	}
	return l.home.checkSynced()
}

// settle comes after all faults have ended. The store has to become whole, and to keep all its promises.
func (l *life) settle([]string) {
	l.await("the store becomes whole", 2*patience, l.checkWhole)
	defer l.clients.hold()()
	l.await("the store takes a write", patience, func() error {
		return l.home.send(filePort, 0, http.MethodPut, "/probe", make([]byte, 8192)).Want(http.StatusCreated)
	})
	// Nobody can know of flipped bits before they are read. The next fault counts on every copy.
	l.await("a scrub finds no damage", 2*patience, func() error {
		_, err := l.home.tryShell("volume.check -scrub")
		return errors.Join(err, l.checkWhole())
	})
	for _, it := range l.clients.ledger.all() {
		l.verify(it)
	}
	l.clients.ledger.forgetSomeDeleted()
	if err := l.clients.registers.check(); err != nil {
		l.violate("promises", "%v", err)
	}
	l.await("keys work, or stay revoked", patience, func() error { return l.clients.keys.check(l.home) })
	l.checkSecrets()
	if l.mirror != nil {
		l.awaitEqual()
	}
}

// verify reads an item through the next machine. A store that says that all is well has no excuse for long.
func (l *life) verify(it *item) {
	for end := time.Now().Add(failingTime); l.ctx.Err() == nil; pause.For(l.ctx, time.Second) {
		found, err := it.read(l.clients.storeOf(it.port), l.random.IntN(6))
		if err == nil {
			if err := l.clients.ledger.judge(it, found, true); err != nil {
				l.violate("promises", "%v", err)
			}
			return
		}
		if time.Now().After(end) {
			o, _ := l.home.overview(0)
			l.violate("promises", "an acknowledged item can't be read for %v: %v. The console says: %q", failingTime, err, o.findings)
		}
	}
	l.t.FailNow()
}

// checkSecrets finds a line that a server has dropped. Stored keys and older backups may need it.
func (l *life) checkSecrets() {
	files := l.home.secretFiles()
	want, err := secretLines(files[0])
	l.must(err)
	for _, file := range files[1:] {
		l.await("every disk has all lines of the secret", failingTime, func() error {
			got, err := secretLines(file)
			if err == nil && slices.ContainsFunc(want, func(line string) bool { return !slices.Contains(got, line) }) {
				err = fmt.Errorf("%s has %d of %d lines", file, len(got), len(want))
			}
			return err
		})
	}
}

var lostVolumePattern = regexp.MustCompile(`(?m)^\s*(\d+)\s.*\b0/\d`)

// acceptLosses comes after more was lost than the store survives. A read may fail then, but is never wrong, and fs.verify names each
// object and file that fails. The operator deletes those, and gives their volumes up.
func (l *life) acceptLosses([]string) {
	c := l.clients
	l.await("the store serves its metadata", 2*patience, func() error {
		l.restartEnded()
		return errors.Join(l.home.send(objectPort, 0, http.MethodHead, "/objects", nil).Want(http.StatusOK),
			testcluster.Do(http.MethodGet, "http://"+l.home.addresses(blobPort)[0]+"/readyz", "").Want(http.StatusOK))
	})
	unreadable := c.ledger.all()
	l.await("fs.verify names every unreadable item", 2*patience, func() error {
		unreadable = l.stillUnreadable(unreadable)
		named, _ := l.home.tryShell("fs.verify")
		for _, it := range unreadable {
			if name, _, _ := strings.Cut(it.path, "?"); it.port != blobPort && !strings.Contains(named, name) {
				return fmt.Errorf("%s is missing in:\n%.3000s", it, named)
			}
		}
		return nil
	})
	l.t.Logf("%d of %d items are lost", len(unreadable), len(c.ledger.all()))
	for _, it := range unreadable {
		c.remove(it, 0, bypassLock)
	}
	c.ledger.lose(unreadable)
	l.await("the lost volumes are given up", 2*patience, l.giveUpVolumes)
	c.release()
	c.release = nil
}

// stillUnreadable reads items in parallel, because a read of a lost volume may wait.
func (l *life) stillUnreadable(items []*item) (failed []*item) {
	results := make(chan *item)
	slots := make(chan struct{}, 32)
	for _, it := range items {
		go func() {
			slots <- struct{}{}
			found, err := it.read(l.clients.storeOf(it.port), 0)
			<-slots
			// The masters know nothing of a blob's volume that was lost with all its copies.
			if wrong := l.clients.ledger.judge(it, found, false); err == nil && wrong != nil && (it.port != blobPort || found != content{}) {
				l.violate("promises", "%v", wrong)
			} else if err == nil && wrong == nil {
				it = nil
			}
			results <- it
		}()
	}
	for range items {
		if it := <-results; it != nil {
			failed = append(failed, it)
		}
	}
	return failed
}

func (l *life) giveUpVolumes() (err error) {
	list, err := l.home.tryShell("volume.list")
	for _, lost := range lostVolumePattern.FindAllStringSubmatch(list, -1) {
		_, one := l.home.tryShell("volume.forget -yes -volumeId=" + lost[1])
		err = errors.Join(err, one)
	}
	o, _ := l.home.overview(0)
	for _, command := range regexp.MustCompile(`erasure\.giveup -volumeId=\d+`).FindAllString(list+strings.Join(o.findings, " "), -1) {
		_, one := l.home.tryShell(command + " -yes")
		err = errors.Join(err, one)
	}
	if strings.Contains(strings.Join(o.findings, " "), "Then check again") {
		_, _ = l.home.tryShell("fs.verify") // checkWhole fails while it finds a loss
	}
	if err == nil {
		err = l.checkWhole()
	}
	if err != nil {
		err = fmt.Errorf("%w\n%s", err, list)
	}
	return err
}
