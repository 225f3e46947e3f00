//go:build integration && linux

package life

import (
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"syscall"
)

// keptPoints is the -keep of each backup.
const keptPoints = 2

// backups is a target with the points that it has to keep, the oldest first.
type backups struct {
	target string
	points []point
}

// A point has the items that did not change while it was made.
type point struct {
	time  string
	items map[*item]content
}

func (b *backups) last() point { return b.points[len(b.points)-1] }

var savedPoint = regexp.MustCompile(`The point (\S+) is saved`)

func (l *life) backUp([]string) {
	if l.backups == nil {
		target, err := os.MkdirTemp(l.dir, "backup-")
		l.must(err)
		l.backups = &backups{target: target}
	}
	b := l.backups
	l.await("a backup succeeds", patience, func() error {
		before := l.clients.ledger.certain()
		out, err := l.home.tool("backup", "-all", l.home.masterFlag(), "-to="+b.target, fmt.Sprint("-keep=", keptPoints))
		if err == nil {
			b.points = append(b.points, point{savedPoint.FindStringSubmatch(out)[1], l.clients.ledger.unchangedSince(before)})
			b.points = b.points[max(len(b.points)-keptPoints, 0):]
		}
		return err
	})
	_, err := l.home.tool("backup", "-verify", "-to="+b.target)
	l.must(err)
}

// restore restores each kept point on an empty machine, and reads everything there.
func (l *life) restore([]string) {
	for _, p := range l.backups.points {
		trial, m := l.otherStore()
		l.startRestored(trial, p)
		l.kill(m)
	}
}

// startRestored starts an empty store of one machine from a point, and reads all items of that point.
func (l *life) startRestored(trial *store, p point) {
	_, err := trial.tool("restore", "-from="+l.backups.target, "-at="+p.time, trial.machines[0].dirsFlag())
	l.must(err)
	trial.start(trial.machines[0])
	l.readRestored(trial, p)
}

func (l *life) readRestored(trial *store, p point) {
	for it, want := range p.items {
		l.await("the restored store serves "+it.String(), patience, func() error {
			found, err := it.read(trial, 0)
			if err == nil && found != want {
				l.violate("promises", "the restored store has %s for %s, and the backup was made of %s", found, it, want)
			}
			return err
		})
	}
	l.t.Logf("%d items were read from the restored store", len(p.items))
}

// rewind returns all disks to a snapshot, so the store gives out the same keys for other objects. Both futures are saved in one target.
// The clients are held, because the return takes back what they were promised.
func (l *life) rewind([]string) {
	defer l.clients.hold()()
	signalAll := func(s syscall.Signal) {
		for _, m := range l.home.machines {
			m.signal(s)
		}
	}
	signalAll(syscall.SIGSTOP)
	for _, d := range l.home.disks() {
		l.snapshot(d)
	}
	signalAll(syscall.SIGCONT)
	l.saveNewObjects()
	for _, m := range l.home.machines {
		l.kill(m)
	}
	for _, d := range l.home.disks() {
		d.rollBack()
	}
	for _, m := range l.home.machines {
		l.home.start(m)
	}
	for it, has := range l.saveNewObjects() {
		l.clients.ledger.add(it.port, it.path, has)
	}
}

// saveNewObjects writes large and small objects outside the ledger, and makes a backup that has to have them.
func (l *life) saveNewObjects() map[*item]content {
	l.await("the store becomes whole", 2*patience, l.checkWhole)
	written := map[*item]content{}
	for i := range 12 {
		it := newItem(objectPort, fmt.Sprintf("/objects/future-%x.", l.random.Uint64()))
		body := newBody(l.random, []int{stripeBytes, 50_000}[i%2])
		l.insist(objectPort, i, http.MethodPut, it.path, body)
		written[it] = contentOf(body)
	}
	l.backUp(nil)
	maps.Copy(l.backups.last().items, written)
	return written
}
