//go:build integration

package testcluster_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// weed runs an everyday command. It returns an error unless the command has the exit code and prints all texts.
func (c *machines) weed(m *machine, line string, code int, texts ...string) error {
	c.t.Helper()
	tool := testcluster.StartAt(c.t, m.at, append(strings.Fields(line), "-master="+m.at.Addr, "-filer="+m.filerAt, "-s3="+m.s3, "-secretFile="+c.secret)...)
	got := tool.Wait()
	if squeezed := strings.Join(strings.Fields(tool.Log()), " "); got != code || lacksAny(squeezed, texts) {
		return fmt.Errorf("weed %s: exit code %d, want %d and %q:\n%s", line, got, code, texts, tool.Log())
	}
	return nil
}

func lacksAny(text string, parts []string) bool {
	return slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(text, part) })
}

func (c *machines) awaitWeed(m *machine, line string, code int, texts ...string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "weed "+line, func() error { return c.weed(m, line, code, texts...) })
}

func (c *machines) awaitPage(m *machine, path string, texts ...string) (page string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, path, func() error {
		if page = m.get(path); lacksAny(page, texts) {
			return fmt.Errorf("not all of %q:\n%s", texts, page)
		}
		return nil
	})
	return page
}

// TestCheckNamesWhatIsLost damages the only copy of an object, and then loses its disk.
func TestCheckNamesWhatIsLost(t *testing.T) {
	t.Parallel()
	c := newDiskMachines(t, 1)
	m := c.all[0]
	// New volumes go to the disk with more free slots. One volume is enough, and a check waits some seconds for each lost volume.
	c.alone(m, "-dir="+m.disk(1)+","+m.disk(2), "-volume.max=1,40", "-secretFile="+c.secret, "-s3.config="+c.identities)
	c.awaitShell(m, "volume.grow -count=1")
	c.awaitWeed(m, "bucket create photos", 0)
	const key = "photos/cat.jpg"
	content := strings.Repeat(key, 1000)
	testcluster.WaitFor(t, key+" is stored", func() error { return s3Do(m.s3, http.MethodPut, "/"+key, content).Want(http.StatusOK) })
	file, at := "", -1
	logs, _ := filepath.Glob(filepath.Join(m.disk(2), "*.dat"))
	for _, log := range logs {
		data, err := os.ReadFile(log)
		c.must(err)
		if i := bytes.LastIndex(data, []byte(content)); i >= 0 {
			file, at = log, i
		}
	}
	if at < 0 {
		t.Fatalf("the object is in none of %q", logs)
	}
	c.awaitWeed(m, "check -deep", 0, "OK: every byte")
	c.must(c.weed(m, "disk giveup -yes", 0, "nothing to give up"))

	log, err := os.OpenFile(file, os.O_WRONLY, 0)
	c.must(err)
	_, err = log.WriteAt([]byte("damage"), int64(at+100))
	c.must(err)
	c.must(log.Close())
	c.must(c.weed(m, "check -deep", 1, "LOST:", key, "the chunk is damaged", "Upload it again"))
	c.awaitWeed(m, "status -json", 2, `"kind":"disk_damaged"`)
	c.must(c.weed(m, "check", 1, "LOST:", key, "the chunk is damaged"))

	c.unplug(m, 2)
	m.Term()
	m.Restart()
	c.awaitWeed(m, "check", 1, "LOST:", key, "weed disk giveup")
	c.awaitWeed(m, "status -json", 2, `"state":"error"`)
	c.awaitWeed(m, "disk giveup", 1, "Store: "+m.at.Addr, key, "-yes")
	c.must(c.weed(m, "check -json", 1, `"lostVolumes"`)) // without consent nothing was given up
	c.must(c.weed(m, "disk giveup -yes", 0, key, "is given up"))
	c.awaitWeed(m, "status", 2, "the data of 1 file or object is lost")
	c.awaitWeed(m, "check", 1, key, "Upload it again")
	c.must(s3Do(m.s3, http.MethodDelete, "/"+key, "").Want(http.StatusNoContent))
	c.awaitWeed(m, "check", 0, "OK: nothing is missing")
	c.awaitWeed(m, "status", 0, "All is well")

	m.Kill()
	c.must(c.weed(m, "status", 3))
}
