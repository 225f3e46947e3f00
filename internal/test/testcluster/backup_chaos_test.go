//go:build integration

package testcluster_test

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/internal/task/pause"
	"weed/internal/test/testcluster"
)

const (
	writerKeys = 5
	noContent  = "none"
)

// A sequentialWriter repeats each step until it succeeds. So one moment shows its keys as they were after some step.
type sequentialWriter struct {
	name         string
	mu           sync.Mutex
	began, ended []time.Time // of each step
}

// step returns what a step does.
func (w *sequentialWriter) step(i int) (target, content string, inParts bool) {
	target = fmt.Sprintf("/photos/%s-%d", w.name, i%writerKeys)
	if i%7 == 6 {
		return target, noContent, false
	}
	return target, strings.Repeat(fmt.Sprintf("%s%06d ", w.name, i), []int{10, 1000, 3000}[i%3]), i%4 == 3
}

func (w *sequentialWriter) send(gateway string, i int) error {
	do := func(method, target, body string) testcluster.Answer {
		return s3DoWithin(testcluster.Patience, gateway, method, target, body)
	}
	target, content, inParts := w.step(i)
	switch {
	case content == noContent:
		return do(http.MethodDelete, target, "").Want(http.StatusNoContent)
	case !inParts:
		return do(http.MethodPut, target, content).Want(http.StatusOK)
	}
	var upload struct {
		ID string `xml:"UploadId"`
	}
	if a := do(http.MethodPost, target+"?uploads", ""); xml.Unmarshal(a.Body, &upload) != nil || upload.ID == "" {
		return errors.New("no upload")
	}
	part := do(http.MethodPut, target+"?partNumber=1&uploadId="+upload.ID, content)
	if err := part.Want(http.StatusOK); err != nil {
		return err
	}
	a := do(http.MethodPost, target+"?uploadId="+upload.ID,
		"<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>"+part.Header.Get("ETag")+"</ETag></Part></CompleteMultipartUpload>")
	if strings.Contains(string(a.Body), "<Error>") {
		return errors.New(string(a.Body))
	}
	return a.Want(http.StatusOK)
}

func (w *sequentialWriter) run(t *testing.T, gateways []string, stop *atomic.Bool) {
	for i := 0; !stop.Load(); i++ {
		w.mu.Lock()
		w.began = append(w.began, time.Now())
		w.mu.Unlock()
		for try := i; w.send(gateways[try%len(gateways)], i) != nil; try++ {
			if !pause.For(t.Context(), 20*time.Millisecond) || stop.Load() {
				return
			}
		}
		w.ended = append(w.ended, time.Now())
		pause.For(t.Context(), 10*time.Millisecond) // this bounds the size of the backups
	}
}

// window returns when the writer's keys may have been as a restored store has them.
func (w *sequentialWriter) window(t *testing.T, gateway string) (from, to time.Time) {
	t.Helper()
	found, model := map[string]string{}, map[string]string{}
	for i := range writerKeys {
		target, _, _ := w.step(i)
		a := s3Do(gateway, http.MethodGet, target, "")
		if found[target], model[target] = string(a.Body), noContent; a.Status == http.StatusNotFound {
			found[target] = noContent
		} else if err := a.Want(http.StatusOK); err != nil {
			t.Fatalf("%s: %v", target, err)
		}
	}
	for i := range w.began {
		target, content, _ := w.step(i)
		if model[target] = content; fmt.Sprint(model) != fmt.Sprint(found) {
			continue
		}
		if to = time.Now(); i+1 < len(w.ended) {
			to = w.ended[i+1]
		}
		return w.began[i], to
	}
	t.Fatalf("%s never had these keys: %.30q", w.name, found)
	return from, to
}

// TestBackupUnderChaos backs three machines up under writes, vacuums and kills. Each point must be one moment of the clients' history, within its run.
func TestBackupUnderChaos(t *testing.T) {
	t.Parallel()
	c := newMachines(t, 3, func() testcluster.Place { return testcluster.FreePlace(t) })
	var gateways []string
	for _, m := range c.all {
		c.join(m)
		gateways = append(gateways, m.s3)
	}
	c.awaitWell()
	c.putObjects(gateways[0], "/photos")
	fillRows(t, gateways[0], "/photos", 500) // a scan has several pages
	var stop atomic.Bool
	var clients sync.WaitGroup
	defer clients.Wait()
	defer stop.Store(true)
	writers := []*sequentialWriter{{name: "a"}, {name: "b"}, {name: "c"}}
	for _, w := range writers {
		clients.Go(func() { w.run(t, gateways, &stop) })
	}
	clients.Go(func() {
		for i := 0; !stop.Load() && pause.For(t.Context(), 300*time.Millisecond); i++ {
			testcluster.Do(http.MethodPost, "http://"+c.all[i%3].at.Addr+"/vol/vacuum?garbageThreshold=0.001", "", s3Login)
		}
	})

	type point struct {
		time, blob   string
		began, ended time.Time
	}
	var points []point
	page := newBackupPage(t, c)
	for round, m := range c.all {
		p := point{blob: submitBlob(t, m, fmt.Sprint("blob ", round)), began: time.Now()}
		// The rate stretches the run over more than the half second after which a chunk is deleted.
		run := page.start("weed backup -all -to=/mnt/backup", "-server="+c.peers(), "-keep=9", "-rate=3MB")
		testcluster.WaitFor(t, "the run has begun", func() error {
			if begun, _ := filepath.Glob(page.dir + "/backup/points/*"); len(begun) <= round {
				return errors.New("no draft")
			}
			return nil
		})
		m.Kill() // one of the three leads
		m.Restart()
		if code := run.Wait(); code != 0 {
			t.Fatalf("exit code %d: %s", code, run.Log())
		}
		p.time, p.ended = regexp.MustCompile(`point (\S+) is saved`).FindStringSubmatch(run.Log())[1], time.Now()
		points = append(points, p)
		c.awaitWell()
	}
	stop.Store(true)
	clients.Wait()
	for _, m := range c.all {
		m.Kill()
	}

	page.want(0, points[2].time+" can be restored", "weed backup -verify")
	for round, p := range points {
		restored, m := page.restore("-at=" + p.time)
		restored.wantObjects(m.s3, "/photos")
		if got := string(testcluster.Do(http.MethodGet, "http://"+m.volume+"/"+p.blob, "").Body); got != fmt.Sprint("blob ", round) {
			t.Errorf("point %d: blob %s is %q", round, p.blob, got)
		}
		from, to := p.began, p.ended
		for _, w := range writers {
			first, last := w.window(t, m.s3)
			if first.After(from) {
				from = first
			}
			if last.Before(to) {
				to = last
			}
		}
		if from.After(to) {
			t.Errorf("point %d is no moment of its run: it is after %v, and before %v", round, from, to)
		}
		restored.putObjects(m.s3, "/after")
		if out, _ := restored.shell(m, "fs.verify -json -grace=0s"); !strings.Contains(out, `"dangling":0`) {
			t.Errorf("point %d lacks chunks: %s", round, out)
		}
		m.Kill()
	}
}
