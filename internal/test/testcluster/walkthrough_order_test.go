//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"weed/internal/test/redistest"
	"weed/internal/test/testcluster"
)

// A tour is an operator's first day with one cluster. Each step meets what the earlier steps have left.
type tour struct {
	*testing.T
	c      *testcluster.Cluster
	master *testcluster.Server // a running master
	far    *testcluster.Server // the only volume server of the second data center
	kept   string              // the file id of a blob that has to survive all steps
}

func TestWalkThroughInOrder(t *testing.T) {
	t.Parallel()
	w := &tour{T: t, c: testcluster.New(t)}
	for i, step := range []func(){w.start, w.storeReadDelete, w.putNeedsEveryCopy, w.deleteIsFinal, w.filers, w.collections, w.scale, w.moveByHand, w.tools} {
		t.Log("step", i+1)
		if step(); t.Failed() {
			return
		}
	}
}

// await repeats a request until it has a status and a text. It follows redirects, as curl -L does.
func (w *tour) await(status int, text, method, url string) {
	w.Helper()
	testcluster.WaitFor(w.T, method+" "+url, func() error {
		a := testcluster.Do(method, url, "")
		for hops := 0; a.Status/100 == 3 && hops < 5; hops++ {
			a = testcluster.Do(method, a.Header.Get("Location"), "")
		}
		if !strings.Contains(string(a.Body), text) {
			return a.Err()
		}
		return a.Want(status)
	})
}

// post repeats the upload of a form until the response matches a pattern.
func (w *tour) post(url, pattern string) (a testcluster.Answer) {
	w.Helper()
	testcluster.WaitFor(w.T, "POST "+url, func() error {
		if a = submit(w.T, url, "hello.txt", hello); !regexp.MustCompile(pattern).Match(a.Body) {
			return a.Err()
		}
		return nil
	})
	return a
}

func (w *tour) store(query string) (fid string) {
	w.Helper()
	return w.post(w.master.URL("/submit"+query), `"size":15`).Field(w.T, "fid")
}

// run repeats a command until it succeeds.
func (w *tour) run(args ...string) {
	w.Helper()
	testcluster.WaitFor(w.T, strings.Join(args, " "), func() error {
		if out, code := weed(w.T, args...); code != 0 {
			return fmt.Errorf("exit code %d: %s", code, out)
		}
		return nil
	})
}

func (w *tour) awaitEqualCopies(fid string) {
	w.Helper()
	volume, _, _ := strings.Cut(fid, ",")
	testcluster.WaitFor(w.T, "two equal copies of volume "+volume, func() error {
		var logs []string
		for _, v := range w.c.Volumes {
			if log, err := os.ReadFile(filepath.Join(v.Dir, volume+".dat")); err == nil {
				logs = append(logs, string(log))
			}
		}
		if len(logs) != 2 || logs[0] != logs[1] {
			return fmt.Errorf("%q", logs)
		}
		return nil
	})
}

func (w *tour) start() {
	w.c.StartMasters(3, "-defaultReplication=100")
	w.master = w.c.Masters[0]
	for i, center := range []string{"dc1", "dc1", "dc2"} {
		w.far = w.c.StartVolume("-mserver="+w.c.Masters[i].Addr, "-dataCenter="+center, "-max=7")
		w.await(http.StatusOK, w.far.Addr, http.MethodGet, w.master.URL("/dir/status"))
	}
}

func (w *tour) storeReadDelete() {
	fid, all := w.store(""), slices.Concat(w.c.Masters, w.c.Volumes)
	for _, s := range all {
		w.await(http.StatusOK, hello, http.MethodGet, s.URL("/"+fid))
	}
	w.awaitEqualCopies(fid)
	w.await(http.StatusAccepted, `{"size":15}`, http.MethodDelete, w.far.URL("/"+fid))
	for _, s := range all {
		w.await(http.StatusNotFound, "", http.MethodGet, s.URL("/"+fid))
	}
	w.await(http.StatusOK, `"Topology"`, http.MethodGet, w.c.Masters[2].URL("/vol/vacuum"))
}

const cannotGrow = "Cannot grow volume group! Not enough data node found!"

func (w *tour) putNeedsEveryCopy() {
	w.far.Term()
	if a := w.post(w.master.URL("/submit"), `"fid"|`+cannotGrow); a.Status == http.StatusCreated {
		w.Error("a put has succeeded with one data center")
	}
}

func (w *tour) deleteIsFinal() {
	w.far.Restart()
	fid := w.store("")
	w.far.Term()
	w.await(http.StatusAccepted, "", http.MethodDelete, w.master.URL("/"+fid))
	w.far.Restart()
	testcluster.WaitFor(w.T, "the returned copy knows of the deletion", func() error {
		a := testcluster.Do(http.MethodGet, w.far.URL("/"+fid), "")
		if a.Status == http.StatusOK {
			w.Fatal("a deleted blob is served")
		}
		return a.Want(http.StatusNotFound)
	})
	w.awaitEqualCopies(fid)
	w.kept = w.store("")
}

func (w *tour) filers() {
	const placement, stored = "-defaultReplicaPlacement=100", `{"name":"hello.txt","size":15}`
	useFile := func(writer, reader *testcluster.Server) {
		w.post(writer.URL("/foo/"), stored)
		w.await(http.StatusOK, hello, http.MethodGet, reader.URL("/foo/hello.txt"))
		w.await(http.StatusOK, `"hello.txt"`, http.MethodGet, reader.URL("/foo/?pretty=y"))
		w.await(http.StatusAccepted, `{"error":""}`, http.MethodDelete, reader.URL("/foo/hello.txt"))
	}
	first := w.c.StartFiler(placement)
	useFile(first, first)
	w.post(first.URL("/early/"), stored)
	w.await(http.StatusOK, `"known":true`, http.MethodGet, w.master.URL("/cluster/stores"))
	first.Term()

	database := redistest.Start(w.T)
	first.Restart("-redis.server=" + database.Addr())
	second := w.c.StartFiler(placement, "-redis.server="+database.Addr())
	useFile(first, second)
	w.followAdvice(first)

	// The embedded store is still in the directory, and must not excuse the loss of the database.
	w.await(http.StatusOK, database.Addr()+`","known":true`, http.MethodGet, w.master.URL("/cluster/stores"))
	first.Term()
	second.Term()
	conn, err := redis.Dial("tcp", database.Addr())
	if err != nil {
		w.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Do("FLUSHALL"); err != nil {
		w.Fatal(err)
	}
	if first.Process.Restart(); first.Wait() == 0 || !strings.Contains(first.Log(), "the metadata store is empty") {
		w.Errorf("a flushed database is not refused:\n%s", first.Log())
	}
}

// followAdvice brings the names of a filer's former store into its database.
func (w *tour) followAdvice(f *testcluster.Server) {
	testcluster.WaitFor(w.T, "the warning", func() error {
		if !strings.Contains(f.Log(), "To get the names") {
			return fmt.Errorf("not in %s", f.Log())
		}
		return nil
	})
	former, saved := w.c.StartFiler("-dir="+f.Dir), filepath.Join(w.TempDir(), "names")
	w.run("shell", "-master="+w.master.Addr, "-filer="+former.Addr, "-c", "fs.meta.save -o "+saved+" /")
	former.Term()
	w.run("shell", "-master="+w.master.Addr, "-filer="+f.Addr, "-c", "fs.meta.load -yes "+saved)
	w.await(http.StatusOK, hello, http.MethodGet, f.URL("/early/hello.txt"))
}

func (w *tour) collections() {
	more := 0
	testcluster.WaitFor(w.T, "the slots are used up", func() error {
		more++
		a := submit(w.T, w.master.URL(fmt.Sprint("/submit?collection=more", more)), "hello.txt", hello)
		if !regexp.MustCompile(cannotGrow + "|No free volumes left!").Match(a.Body) {
			return a.Err()
		}
		return nil
	})
	for _, v := range w.c.Volumes {
		v.Term()
		v.Restart("-max=100")
	}
	if w.store("?collection=picture"); len(files(w.T, w.far.Dir, "picture_*.dat")) == 0 {
		w.Error("the collection has no files")
	}
	w.await(http.StatusOK, "", http.MethodGet, w.master.URL("/col/delete?collection=picture"))
	testcluster.WaitFor(w.T, "the collection is gone", func() error {
		for _, v := range w.c.Volumes {
			if left := files(w.T, v.Dir, "picture_*"); len(left) > 0 {
				return fmt.Errorf("%s has %v", v.Addr, left)
			}
		}
		return nil
	})
}

func (w *tour) scale() {
	place := testcluster.FreePlace(w.T)
	peers := place.Addr
	for _, m := range w.c.Masters {
		peers += "," + m.Addr
	}
	w.c.StartMasterAt(place, "-peers="+peers, "-defaultReplication=100")
	w.c.WaitMembers(w.c.Masters...)
	fourth := w.c.StartVolume("-dataCenter=dc2", "-max=100")
	leader := w.c.WaitLeader(w.c.Masters...)
	leader.Term()
	w.master = w.c.WaitLeader(w.c.Others(leader)...)
	w.run("shell", "-master="+w.master.Addr, "-c", "server.drain "+w.far.Addr)
	w.far.Term()
	leader.Restart() // a volume server that starts again knows only this master
	w.far, w.c.Volumes = fourth, slices.Delete(w.c.Volumes, 2, 3)
	w.awaitEqualCopies(w.kept)
}

func (w *tour) moveByHand() {
	from, to := w.c.Volumes[0], w.c.Volumes[1]
	single := w.store("?replication=000&dataNode=" + from.Addr)
	from.Term()
	for _, name := range files(w.T, from.Dir, "[^.]*") {
		if err := os.Rename(filepath.Join(from.Dir, name), filepath.Join(to.Dir, name)); err != nil {
			w.Fatal(err)
		}
	}
	to.Term()
	to.Restart()
	for _, fid := range []string{single, w.kept} {
		testcluster.WaitFor(w.T, fid+" is served without a redirect", func() error {
			return testcluster.Do(http.MethodGet, to.URL("/"+fid), "").Want(http.StatusOK)
		})
	}
}

func (w *tour) tools() {
	w.run("benchmark", "-server="+w.master.Addr, "-n=100")
	volume, _, _ := strings.Cut(w.kept, ",")
	dir := w.TempDir()
	w.run("backup", "-server="+w.master.Addr, "-volumeId="+volume, "-dir="+dir)
	if log, err := os.ReadFile(filepath.Join(dir, volume+".dat")); !strings.Contains(string(log), hello) {
		w.Errorf("the backup lacks the blob: %v", err)
	}
}
