//go:build integration && linux

package life

import (
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"weed/internal/test/testcluster"
)

func (l *life) startMirror([]string) {
	l.mirror = l.newStore("mirror")
	l.mirror.addDisk("m1")
	l.mirror.start(l.mirror.machines[0])
	key, buckets := filepath.Join(l.dir, "link.key"), l.clients.buckets
	l.mirror.shell("site.key -buckets=" + strings.Join(buckets, ",") + " -plainHTTP -endpoint=http://" + l.home.addresses(8333)[0] + " -o=" + key + " home")
	l.home.shell("site.add -plainHTTP -endpoint=http://" + l.mirror.addresses(8333)[0] + " -credentials=" + key + " mirror")
	for _, bucket := range buckets {
		l.home.shell("site.mirror -to=mirror " + bucket)
	}
}

// promote moves the home of all buckets. The clients wait meanwhile, because a mirror may serve older objects.
func (l *life) promote(args []string) {
	to := map[string]*store{"home": l.home, "mirror": l.mirror}[args[0]]
	defer l.clients.hold()()
	to.shell("site.promote -all")
	l.clients.bucketHome.Store(to)
}

func (l *life) awaitEqual() {
	l.await("the mirror is equal", 2*patience, func() error {
		_, err := l.home.tryShell("site.verify mirror")
		return err
	})
}

// loseMirror kills the mirror for a while. That must not hold up a rolling upgrade of the home.
func (l *life) loseMirror(args []string) {
	m := l.mirror.machines[0]
	l.kill(m)
	l.wait(args)
	l.await("weed health -synced passes without the mirror", patience, l.home.checkSynced)
	l.mirror.start(m)
}

// failOver loses the home, promotes the mirror by force, and starts the old home again. The ledger does not know which writes the mirror
// has, so the clients first wait until it has all.
func (l *life) failOver([]string) {
	defer l.clients.hold()()
	l.awaitEqual()
	for _, m := range l.home.machines {
		l.kill(m)
	}
	l.mirror.shell("site.promote -force -yes -all")
	l.clients.bucketHome.Store(l.mirror)
	for _, m := range l.home.machines {
		l.home.start(m)
	}
	l.await("the old home refuses writes", patience, func() error {
		a := l.home.send(objectPort, 0, http.MethodPut, "/objects/lost", []byte("lost"))
		if succeeded(a) {
			l.violate("promises", "the old home has acknowledged a write, although it can reach the new home")
		}
		return a.Want(http.StatusForbidden)
	})
}

// attack replaces and deletes objects and versions at the home. The operator then restores at the mirror what each key had before.
func (l *life) attack([]string) {
	c := l.clients
	defer c.hold()()
	l.awaitEqual()
	before := map[string]content{}
	victims := slices.DeleteFunc(c.ledger.all(), func(it *item) bool {
		return it.port != objectPort || !strings.HasPrefix(it.path, "/objects/") && !strings.HasPrefix(it.path, "/versions/")
	})
	for _, it := range victims {
		key := &item{port: objectPort}
		key.path, _, _ = strings.Cut(it.path, "?")
		l.await("the key is read before the attack", patience, func() (err error) {
			before[key.path], err = key.read(l.home, 0)
			return err
		})
	}
	l.wait([]string{"2s"})
	moment := time.Now().UTC().Format(time.RFC3339)
	l.wait([]string{"1s"})
	for _, it := range victims {
		key, _, isVersion := strings.Cut(it.path, "?")
		body := newBody(l.random, 5000)
		put := func() testcluster.Answer { return l.home.send(objectPort, 0, http.MethodPut, key, body) }
		switch was, isCertain := c.ledger.known(it); {
		case isCertain && was == content{}:
		case isVersion:
			put()
			c.remove(it, 0)
		case l.random.IntN(2) == 0:
			c.ledger.write(it, contentOf(body), put)
		default:
			c.remove(it, 0)
		}
	}
	l.awaitEqual()
	suffix := fmt.Sprint("-", time.Now().Unix())
	for _, bucket := range c.buckets {
		if bucket == "objects" || bucket == "versions" {
			l.mirror.shell("s3.bucket.create " + bucket + suffix)
			l.mirror.shell("site.aside -since=" + moment + " -restore -yes -to=" + bucket + suffix + " " + bucket)
		}
	}
	for path, want := range before {
		bucket, key, _ := strings.Cut(path[1:], "/")
		restored := &item{port: objectPort, path: "/" + bucket + suffix + "/" + key}
		l.await("the mirror serves "+restored.path, patience, func() error {
			found, err := restored.read(l.mirror, 0)
			if err == nil && found != want {
				l.violate("promises", "%s had %s before the attack, and the restore gives %s", path, want, found)
			}
			return err
		})
	}
	l.t.Logf("%d keys were restored", len(before))
}
