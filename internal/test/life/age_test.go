//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"weed/internal/test/testcluster"
)

const vacuumAll = "volume.vacuum -garbageThreshold=0.000001"

var churnBuckets = []string{"/churn", "/churn-versions", "/churn-small"}

// insist repeats a request until it succeeds. An attempt whose response was lost may have created or deleted the target already.
func (l *life) insist(port, turn int, method, target string, body []byte, headers ...string) (a testcluster.Answer) {
	l.await(method+" "+target, patience, func() error {
		a = l.home.send(port, turn, method, target, body, headers...)
		if method == http.MethodDelete && a.Status == http.StatusNotFound || strings.Contains(string(a.Body), "BucketAlreadyOwnedByYou") {
			return nil
		}
		return errorOf(a)
	})
	return a
}

// passGeneration writes files, objects, versions and uploads under new names, and deletes them all. The buckets stay, because their
// deletion would sweep leaked rows away.
func (l *life) passGeneration(number int) {
	for i, bytes := range []int{100, 3000, 20_000, 100_000} {
		name, body := fmt.Sprintf("/%d/%d", number, i), newBody(l.random, bytes)
		for range 2 {
			l.insist(filePort, i, http.MethodPut, "/churn"+name, body)
			l.insist(objectPort, i, http.MethodPut, "/churn"+name, body)
			l.insist(objectPort, i, http.MethodPut, "/churn-versions"+name, body)
			l.insist(objectPort, i, http.MethodPut, "/churn-small"+name, body[:min(bytes, 2000)])
		}
		l.insist(objectPort, i, http.MethodPut, "/churn"+name+"-copy", nil, "x-amz-copy-source: /churn"+name)
		l.insist(objectPort, i, http.MethodDelete, "/churn-versions"+name, nil)
		begun := l.insist(objectPort, i, http.MethodPost, "/churn"+name+"?uploads", nil)
		upload := "/churn" + name + "?uploadId=" + string(uploadID.FindSubmatch(begun.Body)[1])
		part := l.insist(objectPort, i, http.MethodPut, upload+"&partNumber=1", body)
		if i%2 == 0 {
			l.insist(objectPort, i, http.MethodDelete, upload, nil)
			l.insist(filePort, i, http.MethodDelete, "/churn"+name, nil)
			continue
		}
		l.insist(objectPort, i, http.MethodPost, upload, completionOf(part))
	}
	if l.writesStripes { // as copies, these objects would fill their volumes
		name, body := fmt.Sprintf("/%d/striped", number), newBody(l.random, stripeBytes)
		l.insist(objectPort, number, http.MethodPut, []string{"/churn", "/churn-versions"}[number%2]+name, body)
		begun := l.insist(objectPort, number, http.MethodPost, "/churn"+name+"?uploads", nil)
		upload := "/churn" + name + "?uploadId=" + string(uploadID.FindSubmatch(begun.Body)[1])
		l.insist(objectPort, number, http.MethodPut, upload+"&partNumber=1", body)
		l.insist(objectPort, number, http.MethodDelete, upload, nil)
	}
	l.insist(filePort, 0, http.MethodDelete, fmt.Sprintf("/churn/%d?recursive=true", number), nil)
	for _, bucket := range churnBuckets {
		l.await(bucket+" is emptied", patience, func() error {
			versions, err := l.home.versionsOf(bucket)
			for i, it := range versions {
				l.insist(objectPort, i, http.MethodDelete, it.path, nil)
			}
			return err
		})
	}
}

// footprint is what a store takes that can't be counted exactly.
type footprint struct{ memoryBytes, logBytes int64 }

func (l *life) footprint() (f footprint) {
	for _, m := range l.home.machines {
		if info, err := os.Stat(m.log); err == nil {
			f.logBytes += info.Size()
		}
		for _, pid := range m.node.Processes() {
			status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // it may have ended
			if _, rest, found := strings.Cut(string(status), "RssAnon:"); found {
				kilobytes, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
				f.memoryBytes += kilobytes << 10
			}
		}
	}
	return f
}

// restartTime returns how long the store takes to serve again.
func (l *life) restartTime() time.Duration {
	for _, m := range l.home.machines {
		l.stop(m)
	}
	began := time.Now()
	for _, m := range l.home.machines {
		l.home.start(m)
	}
	l.await("weed health -synced passes", 2*patience, l.home.checkSynced)
	return time.Since(began)
}

// churn writes and deletes generations of data. The live data stays the same, so the store must not grow with their number.
func (l *life) churn(args []string) {
	generations, err := strconv.Atoi(args[0])
	l.must(err)
	defer l.clients.hold()()
	// The generations get volumes of their own, which never fill. The last bucket has no rule, so its objects stay in the metadata.
	for _, prefix := range []string{"/churn/", "/buckets/churn/", "/buckets/churn-versions/"} {
		l.home.shell("fs.configure -collection=churn -prefix=" + prefix)
	}
	for _, bucket := range churnBuckets {
		l.insist(objectPort, 0, http.MethodPut, bucket, nil)
	}
	l.insist(objectPort, 0, http.MethodPut, "/churn-versions?versioning", []byte(allFeatures["versions"].content))
	pass := func(first int) {
		for i := range generations {
			l.passGeneration(first + i)
			l.home.shell(vacuumAll)
		}
	}
	l.addFlag([]string{"-erasure.after=1h"}) // or a quiet volume would be encoded, and another would be created in its place
	youngStart := l.restartTime()
	first := l.footprint()
	pass(0) // it creates the volumes and the directories that the second pass uses
	l.require("age", "each directory has had its first probe", patience, l.checkProbed)
	var before census
	l.require("age", "the store comes to rest", 2*patience, func() error {
		now, err := l.takeCensus()
		err, before = errors.Join(err, now.differences(before)), now
		return err
	})
	young := l.footprint()
	pass(generations)
	l.require("age", "the store keeps exactly what it kept before the last generations", patience, func() error {
		now, err := l.takeCensus()
		if err != nil {
			return err
		}
		return now.differences(before)
	})
	maps.DeleteFunc(before, func(name string, _ int) bool { return strings.HasPrefix(name, "files") }) // they would fill the log
	l.t.Log(before)
	old := l.footprint()
	if old.memoryBytes > 2*young.memoryBytes {
		l.violate("age", "the servers have taken %d bytes of memory at first, and then %d", young.memoryBytes, old.memoryBytes)
	}
	if old.logBytes-young.logBytes > 4*(young.logBytes-first.logBytes)+64<<10 {
		l.violate("age", "the same work has written %d bytes of logs at first, and then %d", young.logBytes-first.logBytes, old.logBytes-young.logBytes)
	}
	oldStart := min(l.restartTime(), l.restartTime()) // one start may meet a busy machine
	if l.t.Logf("young: %+v, %v; old: %+v, %v", young, youngStart, old, oldStart); oldStart > 3*youngStart+20*time.Second {
		l.violate("age", "a start has taken %v at first, and then %v", youngStart, oldStart)
	}
}
