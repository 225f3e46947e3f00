//go:build integration

package testcluster_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/test/testcluster"
)

// largeContent returns several chunks of bytes that depend on a key, and can't be compressed.
func largeContent(key string) string {
	var seed [32]byte
	copy(seed[:], key)
	content := make([]byte, 3<<20+len(key))
	_, _ = rand.NewChaCha8(seed).Read(content) // it never fails
	return string(content)
}

// largeWork puts large objects under new keys, and remembers the responses.
type largeWork struct {
	acknowledged map[string]bool
}

func (w *largeWork) put(gateway string, patience time.Duration) (stored bool) {
	key := fmt.Sprintf("%s/big/%d", objectBucket, len(w.acknowledged))
	w.acknowledged[key] = s3DoWithin(patience, gateway, http.MethodPut, key, largeContent(key)).Status == http.StatusOK
	return w.acknowledged[key]
}

// run puts an object now and then until ctx ends. Half of the clients give up early.
func (w *largeWork) run(ctx context.Context, gateways []string, random *rand.Rand) {
	tick := time.NewTicker(500 * time.Millisecond)
	defer tick.Stop()
	for ; ctx.Err() == nil; <-tick.C {
		patience := 2 * time.Second
		if random.IntN(2) == 0 {
			patience = time.Duration(1+random.IntN(200)) * time.Millisecond
		}
		w.put(gateways[random.IntN(len(gateways))], patience)
	}
}

// judge wants each acknowledged object whole, and each other object whole or absent.
func (w *largeWork) judge(t *testing.T, gateway string) {
	t.Helper()
	for key, acknowledged := range w.acknowledged {
		testcluster.WaitFor(t, gateway+" responds for "+key, func() error {
			switch a := s3Do(gateway, http.MethodGet, key, ""); {
			case a.Status == http.StatusOK && string(a.Body) != largeContent(key), a.Status == http.StatusNotFound && acknowledged:
				t.Errorf("%s at %s: status %d with %d bytes", key, gateway, a.Status, len(a.Body))
			case a.Status != http.StatusNotFound:
				return a.Want(http.StatusOK)
			}
			return nil
		})
	}
}

// Each filer hands its chunks to its own volume server, and they can be read from shards. Uploads that are cancelled while a follower is silent
// leave nothing behind, and harm no other upload.
func TestMachinesStoreLargeObjects(t *testing.T) {
	t.Parallel()
	c := newMachines(t, 3, func() testcluster.Place { return testcluster.FreePlace(t) })
	for _, m := range c.all {
		c.join(m)
	}
	c.awaitWell()
	for _, m := range c.all { // volumes are created on the servers that the masters know by then
		testcluster.WaitFor(t, m.volume+" is known", func() error {
			return testcluster.Do(http.MethodGet, "http://"+m.volume+"/readyz", "").Want(http.StatusOK)
		})
	}
	masters, attempts := c.masters(), 0 // on a busy machine primaries may move, so each attempt has new volumes
	testcluster.WaitFor(t, "chunks go to the primaries beside their filers", func() error {
		attempts++
		collection := fmt.Sprint("c", attempts)
		if _, err := masters.Grow(t.Context(), 6, client.AssignOptions{Collection: collection}); err != nil {
			return err
		}
		testcluster.WaitFor(t, "the volumes are writable", func() error {
			volumes, err := masters.VolumeList(t.Context())
			if i := slices.IndexFunc(volumes, func(v client.Volume) bool { return v.Collection == collection && !v.Writable }); i >= 0 {
				err = fmt.Errorf("%+v", volumes[i])
			}
			return err
		})
		for _, m := range c.all {
			before, content := m.putBytes(), largeContent(m.filerAt)
			err := testcluster.Do(http.MethodPut, fmt.Sprintf("http://%s/%s?collection=%s", m.filerAt, portIn(m.filerAt), collection), content, s3Login).Want(http.StatusCreated)
			if taken := m.putBytes() - before; err != nil || taken != len(content) {
				return fmt.Errorf("%s has taken %d of %d bytes: %v", m.volume, taken, len(content), err)
			}
		}
		return nil
	})
	c.encodeLargest(masters, fmt.Sprint("c", attempts))
	for i, m := range c.all {
		for _, writer := range c.all {
			testcluster.WaitFor(t, fmt.Sprint("filer ", i, " serves a file"), func() error {
				a := testcluster.Do(http.MethodGet, "http://"+m.filerAt+"/"+portIn(writer.filerAt), "", s3Login)
				if a.Status == http.StatusOK && string(a.Body) != largeContent(writer.filerAt) {
					t.Errorf("%s serves %d other bytes", m.filerAt, len(a.Body))
				}
				return a.Want(http.StatusOK)
			})
		}
	}

	c.putObjects(c.all[0].s3, objectBucket)
	w, silent := largeWork{map[string]bool{}}, c.all[2]
	silent.Pause()
	for _, m := range c.all[:2] {
		w.put(m.s3, 100*time.Millisecond)
		testcluster.WaitFor(t, m.s3+" stores an object", func() error {
			if !w.put(m.s3, testcluster.Patience) {
				return fmt.Errorf("%d attempts so far", len(w.acknowledged))
			}
			return nil
		})
	}
	silent.Resume()
	for _, m := range c.all {
		w.judge(t, m.s3)
	}
	c.awaitClean(c.all[0])
}

// putBytes returns how much a machine's volume server has stored as a primary.
func (m *machine) putBytes() int {
	_, rest, _ := strings.Cut(string(testcluster.Do(http.MethodGet, "http://"+m.volume+"/metrics", "", s3Login).Body), "\nweed_volume_put_bytes_total ")
	var bytes float64
	_, _ = fmt.Sscan(rest, &bytes) // without a figure the caller's comparison fails
	return int(bytes)
}

// masters returns a client with the cluster's secret.
func (c *machines) masters() *client.Client {
	c.t.Helper()
	trust, err := client.ReadSecret(c.secret)
	if err != nil {
		c.t.Fatal(err)
	}
	masters, err := client.New(client.Config{Masters: strings.Split(c.peers(), ","), Trust: trust})
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = masters.Close() })
	return masters
}

// encodeLargest turns the largest volume of a collection into shards.
func (c *machines) encodeLargest(masters *client.Client, collection string) {
	c.t.Helper()
	var largest client.Volume
	testcluster.WaitFor(c.t, "the masters encode a volume with chunks", func() error {
		volumes, err := masters.VolumeList(c.t.Context())
		for _, v := range volumes {
			if v.Collection == collection && v.Size() > largest.Size() {
				largest = v
			}
		}
		if err != nil || largest.Size() < 1<<20 {
			return fmt.Errorf("the largest has %d bytes: %v", largest.Size(), err)
		}
		return masters.SetVolumeErasure(c.t.Context(), largest.ID, "2+1")
	})
	testcluster.WaitFor(c.t, "the volume is coded", func() error {
		status, err := masters.Erasure(c.t.Context(), largest.ID)
		if err == nil && (status.Volumes[0].State != client.ErasureCoded || status.Volumes[0].Doing != "") {
			err = fmt.Errorf("%+v", status.Volumes[0])
		}
		return err
	})
}
