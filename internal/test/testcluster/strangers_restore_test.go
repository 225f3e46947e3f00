//go:build integration

package testcluster_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

const metadataIsMissing = "hold chunks of files or objects whose metadata is missing"

// loseServerDisk wipes a weed server, and restarts it as weed status advises.
func loseServerDisk(t *testing.T, c *machines, m *machine) {
	t.Helper()
	c.wipe(m)
	m.Restart()
	out := awaitRefusals(t, c.toolFlags(m), "restore a backup first", "-acceptStore=")
	m.Term()
	m.Restart(acceptFlag.FindString(out))
}

func TestRestoreAfterTheMetadataIsLostWithItsServer(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string][]string{"copies": nil, "stripes": {"-erasure=2+1"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p, m, _ := withVolumeServers(t, nil, flags...)
			c, large, deleted, tool := p.cluster, noise(3<<20), noise(200_000), p.cluster.toolFlags(m)
			testcluster.WaitFor(t, "the large object is stored", func() error {
				err := s3Do(m.s3, http.MethodPut, "/photos/huge", large).Want(http.StatusOK)
				if list, _ := c.shell(m, "volume.list"); flags != nil && !strings.Contains(list, "stripes 2+1") {
					return fmt.Errorf("no column in %s", list)
				}
				return err
			})
			// This blob has its only copy on the disk that is lost.
			var single string
			testcluster.WaitFor(t, "a blob is assigned to the server's own disk", func() error {
				a := testcluster.Do(http.MethodGet, "http://"+m.at.Addr+"/dir/assign?collection=single&replication=000&dataNode="+m.volume, "", s3Login)
				if err := a.Want(http.StatusOK); err != nil {
					return err
				}
				single = a.Field(t, "fid")
				return testcluster.Do(http.MethodPut, "http://"+m.volume+"/"+single, "only here", "Authorization: "+a.Header.Get("Authorization")).Want(http.StatusCreated)
			})
			must(t, append([]string{"key", "create", "app", "-bucket=photos"}, tool...)...)
			wantAnswer(t, s3Do(m.s3, http.MethodPut, "/photos/deleted", deleted), http.StatusOK, "")
			p.want(0, "", backUpAll, tool...)
			wantAnswer(t, s3Do(m.s3, http.MethodDelete, "/photos/deleted", ""), http.StatusNoContent, "")
			testcluster.WaitFor(t, "its chunks are deleted", func() error {
				metrics := testcluster.Do(http.MethodGet, "http://"+m.filerAt+"/metrics", "", s3Login)
				if !regexp.MustCompile(`weed_filer_chunks_deleted_total [1-9]`).Match(metrics.Body) {
					return fmt.Errorf("none is deleted: %v", metrics.Want(http.StatusOK))
				}
				return nil
			})
			newer := submitBlob(t, m, "after the backup")

			loseServerDisk(t, c, m)
			awaitRefusals(t, tool, metadataIsMissing, "weed restore -master")
			if out, code := weed(t, append([]string{"check"}, tool...)...); code == 0 || !strings.Contains(strings.Join(strings.Fields(out), " "), metadataIsMissing) {
				t.Errorf("weed check has exit code %d:\n%s", code, out)
			}

			// Without the flag, these masters might be a trial.
			m.Term()
			m.Restart("-acceptStore=")
			awaitRefusals(t, tool, metadataIsMissing)
			const restore = "weed restore -from=/mnt/backup -master"
			p.want(1, "Only if the metadata of that store is lost", restore, tool...)
			m.Term()
			m.Restart("-acceptStore=" + storeOf(t, m.dir))

			p.want(0, "is restored", restore, tool...)
			c.wantObjects(m.s3, "/photos")
			wantAnswer(t, s3Do(m.s3, http.MethodGet, "/photos/huge", ""), http.StatusOK, large)
			readLast(t, &testcluster.Server{Addr: m.at.Addr}, map[string]string{single: "only here", newer: "after the backup"})
			if keys := must(t, append([]string{"key", "list"}, tool...)...); !strings.Contains(keys, "app") {
				t.Errorf("the key is not restored:\n%s", keys)
			}
			c.putObjects(m.s3, "/later")

			// The surviving volumes lack the object that was deleted after the backup.
			awaitRefusals(t, tool, "the data of 1 file or object is lost")
			wantAnswer(t, s3Do(m.s3, http.MethodDelete, "/photos/deleted", ""), http.StatusNoContent, "")
			p.want(0, "1 restored", restore, append(tool, "-bucket=photos")...)
			wantAnswer(t, s3Do(m.s3, http.MethodGet, "/photos/deleted", ""), http.StatusOK, deleted)
			testcluster.WaitFor(t, "the warning ends", func() error {
				if out, _ := weed(t, append([]string{"check"}, tool...)...); strings.Contains(out, "metadata is missing") || strings.Contains(out, "LOST") {
					return fmt.Errorf("weed check prints:\n%s", out)
				}
				return nil
			})
		})
	}
}

func TestWarningOfLostMetadataCanBeEnded(t *testing.T) {
	t.Parallel()
	p, m, _ := withVolumeServers(t, nil)
	c, tool := p.cluster, p.cluster.toolFlags(m)
	loseServerDisk(t, c, m)
	forget := regexp.MustCompile(`store\.forget (\w+)`).FindStringSubmatch(awaitRefusals(t, tool, metadataIsMissing))
	c.putObjects(m.s3, "/later")
	awaitRefusals(t, tool, metadataIsMissing)
	must(t, append([]string{"shell", "-c", "store.forget -yes " + forget[1]}, tool...)...)
	m.Term()
	m.Restart()
	c.wantObjects(m.s3, "/later")
	if out := must(t, append([]string{"shell", "-c", "store.list"}, tool...)...); strings.Contains(out, "metadata is missing") {
		t.Errorf("the warning has returned:\n%s", out)
	}
}

func TestPlainBlobsNeedNoMetadata(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	c.StartVolume("-max=40")
	c.WaitWritable()
	fid := wantAnswer(t, submit(t, m.URL("/submit"), "a.txt", "kept"), http.StatusCreated, "").Field(t, "fid")
	m.Kill()
	mdir := t.TempDir()
	m.Restart("-mdir=" + mdir)
	readLast(t, m, map[string]string{fid: "kept"})
	volume, _, _ := strings.Cut(fid, ",")
	testcluster.WaitFor(t, "the volume is sampled", func() error {
		samples, err := os.ReadFile(filepath.Join(mdir, "chunks.json"))
		if err == nil && !regexp.MustCompile(`"volume":\s*`+volume+`\b`).Match(samples) {
			err = fmt.Errorf("the samples are %s", samples)
		}
		return err
	})
	awaitStatusText(t, "All is well", "-master="+m.Addr)
}
