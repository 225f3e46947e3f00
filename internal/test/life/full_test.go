//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"weed/internal/test/testcluster"
)

// ballastBytes is enough for a stripe of 3+2.
const ballastBytes = 512 << 10

func (l *life) setDiskSize(args []string) { l.diskSize = args[0] }

func (l *life) number(text string) int {
	n, err := strconv.Atoi(text)
	l.must(err)
	return n
}

// usedPercent returns the share of the usable space that holds data, as weed status shows it.
func (s *store) usedPercent() (percent float64) {
	s.await("weed status shows the space of all disks", patience, func() error {
		now, err := s.status()
		if space := now.Space; err == nil && space.Disks == len(s.disks()) {
			percent = 100 * float64(space.DataBytes) / float64(space.DataBytes+space.UsableBytes)
			return nil
		}
		return errors.Join(err, errors.New(now.Space.String()))
	})
	return percent
}

// addBallast stores objects until a share of the usable space is used. The store may ask the writer to wait, but it has to take them.
func (l *life) addBallast(args []string) {
	c := l.clients
	for goal := float64(l.number(args[0])); l.home.usedPercent() < goal; {
		for range 8 {
			body := newBody(l.random, ballastBytes)
			it := c.ledger.add(objectPort, fmt.Sprintf("/objects/ballast-%x", l.random.Uint64()), content{})
			l.await("the store takes data that fits", patience, func() error {
				return errorOf(c.ledger.write(it, contentOf(body), func() testcluster.Answer {
					return l.home.send(objectPort, 0, http.MethodPut, it.path, body)
				}))
			})
			l.ballast = append(l.ballast, it)
		}
	}
	if !l.writesStripes {
		return
	}
	l.await("most of the ballast is striped", patience, func() error {
		striped, err := l.home.stripedKeys()
		striped = slices.DeleteFunc(striped, func(key string) bool { return !strings.HasPrefix(key, "ballast-") })
		if l.t.Logf("%d of %d objects of the ballast are striped", len(striped), len(l.ballast)); err == nil && len(striped) < len(l.ballast)/2 {
			l.violate("promises", "most of the ballast was stored as copies")
		}
		return err
	})
}

// shedBallast deletes every nth object of the ballast, so that all volumes get some garbage.
func (l *life) shedBallast(args []string) {
	for i, n := 0, l.number(args[0]); i < len(l.ballast); i += n {
		it := l.ballast[i]
		l.await("a full store deletes", patience, func() error {
			return errorOf(l.clients.ledger.write(it, content{}, func() testcluster.Answer {
				return l.home.send(objectPort, 0, http.MethodDelete, it.path, nil)
			}))
		})
		l.ballast[i] = nil
	}
	l.ballast = slices.DeleteFunc(l.ballast, func(it *item) bool { return it == nil })
}

// checkAbove ends a life whose store is not as full as its steps mean it to be.
func (l *life) checkAbove(args []string) {
	used := l.home.usedPercent()
	if l.t.Logf("%.1f %% of the usable space is used", used); used <= float64(l.number(args[0])) {
		l.t.Fatalf("the store should be above %s %%", args[0])
	}
}

// restoreTwin restores the last backup onto disks like those of the store. The new store gets no flags, so the backup has to bring -survive.
func (l *life) restoreTwin([]string) {
	defer l.clients.hold()()
	twin := l.newStore("twin")
	twin.secretFile, twin.givesFile = l.home.secretFile, true
	for i := range l.home.disks() {
		twin.addDisk(fmt.Sprint("t", i+1))
	}
	m := twin.machines[0]
	twin.start(m)
	twin.usedPercent()
	// A tool is killed when it takes too long, and the restore has to continue then.
	l.await("the backup is restored onto equal disks", 10*patience, func() error {
		out, err := twin.tool("restore", "-from="+l.backups.target, twin.masterFlag())
		if err != nil && !strings.Contains(err.Error(), "signal: killed") || strings.Contains(out, "warning: volume") {
			l.violate("recovery", "the restore onto equal disks has failed: %v: %s", err, out)
		}
		return err
	})
	saved, err := l.home.status()
	l.must(err)
	l.await("the restored store survives what the saved store does", patience, func() error {
		now, err := twin.status()
		if err == nil && (now.DiskMargin == nil || now.DiskMargin.Losses < saved.DiskMargin.Losses || now.Space.Scheme != saved.Space.Scheme) {
			err = fmt.Errorf("it has the margin %+v: %s", now.DiskMargin, &now.Space)
		}
		return err
	})
	l.readRestored(twin, l.backups.last())
	l.await("the restored store takes a write", patience, func() error {
		return errorOf(twin.send(objectPort, 0, http.MethodPut, "/objects/probe", newBody(l.random, ballastBytes)))
	})
	l.t.Logf("%.1f %% of the restored store's usable space is used", twin.usedPercent())
	l.kill(m)
}
