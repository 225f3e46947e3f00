//go:build integration && linux

package life

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weed/internal/test/testcluster"
	"weed/internal/wire"
)

// checkReport is what weed check -json prints.
type checkReport struct {
	Verdict           string
	Lost              []wire.DanglingFile
	LostVolumes       []int
	LostBlobs         []string
	Faults, Unchecked []string
}

func (s *store) check(flags ...string) (r checkReport, err error) {
	err = s.report(&r, append([]string{"check", "-json", s.masterFlag()}, flags...)...)
	return r, err
}

// checkNothingLost accepts the verdict "degraded", which an accepted problem causes too.
func (l *life) checkNothingLost(flags ...string) error {
	r, err := l.home.check(flags...)
	if err == nil && r.Verdict != "ok" && r.Verdict != "degraded" {
		err = fmt.Errorf("it says %+v", r)
	}
	return err
}

// nameOf splits a path of weed check, such as "s3://bucket/key (part 2)".
func nameOf(lost wire.DanglingFile) (port int, path, remark string) {
	path, remark, _ = strings.Cut(strings.TrimSuffix(lost.Path, ")"), " (")
	if key, isObject := strings.CutPrefix(path, "s3:/"); isObject {
		return objectPort, key, remark
	}
	return filePort, path, remark
}

func (r *checkReport) names(it *item) bool {
	if it.port == blobPort {
		return slices.Contains(r.LostBlobs, it.path[1:]) || slices.Contains(r.LostVolumes, it.volume())
	}
	key, _, _ := strings.Cut(it.path, "?")
	return slices.ContainsFunc(r.Lost, func(lost wire.DanglingFile) bool {
		port, path, _ := nameOf(lost)
		return port == it.port && path == key
	})
}

// acceptLosses comes after more was lost than the store survives. A read may fail then, but is never wrong, and weed check names
// exactly what fails. The operator deletes that, and gives the rest up.
func (l *life) acceptLosses([]string) {
	c := l.clients
	l.await("the store serves its metadata", 2*patience, func() error {
		l.restartEnded()
		return errors.Join(l.home.send(objectPort, 0, http.MethodHead, "/objects", nil).Want(http.StatusOK),
			testcluster.Do(http.MethodGet, "http://"+l.home.addresses(blobPort)[0]+"/readyz", "").Want(http.StatusOK))
	})
	var unreadable, named []*item
	l.require("truth", "weed check names exactly what is lost", 2*patience, func() error {
		r, err := l.home.check("-deep")
		if err != nil {
			return err
		}
		unreadable = failing(c.ledger.all(), l.readAfterLoss)
		for _, it := range unreadable {
			if !r.names(it) && !l.isForgotten(it) {
				return fmt.Errorf("%s can't be read, and is missing in %+v", it, r)
			}
		}
		named, err = l.confirm(&r)
		return err
	})
	l.t.Logf("%d of %d items are lost", len(unreadable), len(c.ledger.all()))
	c.ledger.lose(unreadable)
	if err := c.registers.check(); err != nil {
		l.violate("promises", "%v", err)
	}
	c.registers.abandon() // the operator may delete one
	left := slices.Concat(named, unreadable)
	l.await("the lost data is given up", 2*patience, func() error {
		left = failing(left, func(it *item) error { return errorOf(c.remove(it, 0, bypassLock)) })
		_, err := l.home.tool("disk", "giveup", "-yes", l.home.masterFlag())
		// The store remembers what the last check has found, also that a mirror has differed.
		return errors.Join(err, l.checkNothingLost("-deep"), l.checkWhole())
	})
	c.release()
	c.release = nil
}

// isForgotten reports whether an item is a blob whose volume the masters do not know. That is so after weed recover, if no copy is left.
func (l *life) isForgotten(it *item) bool {
	if it.port != blobPort {
		return false
	}
	_, _, a := l.home.locate(0, it.path)
	return a.Status == http.StatusNotFound
}

func (l *life) readAfterLoss(it *item) error {
	if l.isForgotten(it) {
		return errors.New("its volume is unknown")
	}
	return l.clients.verify(it, 0, false)
}

// confirm returns an error if weed check has named something that can be read. Otherwise it returns what the operator has to delete.
// The ledger does not have all of that: it lacks the probes, and the versions whose response was lost.
func (l *life) confirm(r *checkReport) (lost []*item, _ error) {
	read := func(it *item) error {
		_, err := it.read(l.home, 0)
		return err
	}
	var groups [][]*item // one item of each group must fail
	for _, fid := range r.LostBlobs {
		if slices.ContainsFunc(l.clients.ledger.all(), func(it *item) bool { return it.path == "/"+fid }) {
			groups = append(groups, []*item{newItem(blobPort, "/"+fid)})
		}
	}
	for _, one := range r.Lost {
		port, path, remark := nameOf(one)
		if _, upload, isOpen := strings.Cut(remark, "unfinished upload "); isOpen {
			lost = append(lost, newItem(port, path+"?uploadId="+upload))
		} else if port == filePort {
			groups = append(groups, []*item{newItem(port, path)})
		} else if remark != "set aside" { // no client can read that
			versions, err := l.home.versionsOf(path)
			if err != nil {
				return nil, err
			}
			groups = append(groups, versions)
		}
	}
	failed := failing(slices.Concat(groups...), read)
	for _, group := range groups {
		if !slices.ContainsFunc(group, func(it *item) bool { return slices.Contains(failed, it) }) {
			return nil, fmt.Errorf("%v can be read, and is named in %+v", group, r)
		}
	}
	return append(lost, failed...), nil
}

// versionsOf returns the versions and delete markers of the keys that begin with a path.
func (s *store) versionsOf(path string) (all []*item, _ error) {
	bucket, prefix, _ := strings.Cut(path[1:], "/")
	a := s.send(objectPort, 0, http.MethodGet, "/"+bucket+"?versions&prefix="+prefix, nil)
	var list struct {
		Version, DeleteMarker []struct{ Key, VersionId string }
	}
	if err := errors.Join(errorOf(a), xml.Unmarshal(a.Body, &list)); err != nil {
		return nil, err
	}
	for _, v := range slices.Concat(list.Version, list.DeleteMarker) {
		all = append(all, newItem(objectPort, "/"+bucket+"/"+v.Key+"?versionId="+v.VersionId))
	}
	return all, nil
}
