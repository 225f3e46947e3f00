//go:build integration && linux

package testcluster

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// taskSecondSite types the drill. Before the home is lost, it takes a write that the mirror never gets.
func taskSecondSite(t *testing.T, page string) {
	addrA, addrB := FreeAddr(t), FreeAddr(t)
	start := func(addr string) (*reader, *Server, string) {
		server, _ := New(t).StartServer("-s3", "-s3.port="+portOf(addr))
		WaitFor(t, "the gateway is ready", func() error { return Do(http.MethodGet, "http://"+addr+"/readyz", "").Want(http.StatusOK) })
		r, key := newReader(t, page, server, "https://s3.a.example", "http://"+addrA, "https://s3.b.example", "http://"+addrB), filepath.Join(filepath.Dir(server.Dir), "s3.first-key")
		r.write("first.key", "set -a; . "+key+"; set +a\n")
		r.write("weed", fmt.Sprintf("#!/bin/sh\nexec %s \"$@\" -master=%s -s3=%s -filer=%[3]s\n", Binary(t), server.Addr, addr))
		r.run("", "eventually test -s "+key, firstKey, "eventually signed 200 http://"+addr+"/")
		return r, server, "http://" + addr + "/photos"
	}
	a, serverA, atA := start(addrA)
	b, serverB, atB := start(addrB)
	const shows = `shows() { weed shell -c "$1" 2>&1 | grep -e "$2"; }`

	a.run("site.mirror", firstKey, shows, "weed shell -c 's3.bucket.create photos'", "head -c 9000000 /dev/urandom > film", "eventually signed 200 -T film "+atA+"/film",
		`curl -s --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -X PUT '`+atA+"?replication='")
	b.run("", b.blocks[0])
	a.run("photos: equal as of", shows, "cp "+b.dir+"/b.key .", a.blocks[1], "eventually shows site.status following", a.blocks[2],
		"shows 'site.verify -deep' equal", "shows 'site.add -endpoint=http://192.0.2.1 -credentials=b.key c' -plainHTTP")
	b.run("", firstKey, "signed 200 "+atB+"/film", "signed 403 -X PUT -d x "+atB+"/new", "signed 403 -X DELETE "+atB)
	b.run("", firstKey, `echo "$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY" > login`)
	login, err := os.ReadFile(filepath.Join(b.dir, "login"))
	if err != nil {
		t.Fatal(err)
	}
	key := strings.Fields(string(login))
	cookie := logInAt(t, serverB, key[0], key[1]).cookie
	waitShown(t, serverB, "/ui/buckets", "mirror of a (", cookie)
	if panel := waitShown(t, serverB, "/ui/settings?bucket=photos&show=site", ">following<", cookie); !strings.Contains(panel, ">mirror<") {
		t.Errorf("the console does not say that the bucket is a mirror:\n%s", panel)
	}

	serverB.Kill()
	a.run("", firstKey, "signed 200 -X PUT -d lonely "+atA+"/lonely")
	waitShown(t, serverA, "/ui/", "A link with another site has a problem")
	WaitFor(t, "a mirror that is away holds up no restart", func() error { return Do(http.MethodGet, serverA.URL("/cluster/synced"), "").Want(http.StatusOK) })
	serverA.Kill()
	serverB.Restart()
	b.run("may be missing", firstKey, "eventually signed 200 "+atB+"/film", b.blocks[3], "eventually signed 200 -X PUT -d later "+atB+"/later")

	serverA.Restart()
	a.run("lonely", firstKey, shows, "eventually signed 200 "+atA+"/later", "eventually shows site.status 'never sent'", "signed 404 "+atA+"/lonely",
		"shows fs.verify ''", a.blocks[4])
	a.run("home of photos now", firstKey, a.blocks[5], "signed 200 http://"+addrA+"/unsent/lonely", a.blocks[6], "signed 200 -X PUT -d back "+atA+"/back")
	b.run("", firstKey, "eventually signed 200 "+atB+"/back", "signed 403 -X PUT -d x "+atB+"/new")

	// An administrator's key issues a new key of the link, for all buckets. A limited key can't.
	b.run("", "weed shell -c 's3.key.create -actions=Admin:photos,Read,Write app' > limited.key", ". ./limited.key", "eventually signed 200 "+atB+"/back")
	add := "'site.add -endpoint=http://" + addrB + " -as=a -credentials="
	a.run("", shows, "shows "+add+b.dir+"/limited.key b' 'action Admin'", "weed shell -c "+add+filepath.Dir(serverB.Dir)+"/s3.first-key b'",
		"weed shell -c 'site.mirror -to=b -all; s3.bucket.create future'")
	b.run("", firstKey, "eventually signed 200 http://"+addrB+"/future/", "eventually signed 200 http://"+addrB+"/unsent/lonely")

	// A deleted bucket or encryption key stays at the mirror.
	a.run("does not follow to mirrors", "weed shell -c 's3.kms.create payroll; s3.kms.delete payroll'")
	a.run("Its mirror at b stays", "weed shell -c 's3.bucket.delete future'")
	b.run("", firstKey, "signed 200 http://"+addrB+"/future/", "weed shell -c 'site.unlink -yes future; s3.bucket.delete future'")

	// Users follow. They only read mirrors, never replace a local user, and go when they are deleted.
	s3B := "http://" + addrB
	b.run("", "weed shell -c 's3.bucket.create private'")
	a.run("", "weed shell -c 's3.key.create -actions=Admin -accessKey=000-first boss' > boss.key", "weed shell -c 's3.key.create -actions=Read,List app' > app.key",
		"weed shell -c 's3.key.create -actions=Read,List temp' > temp.key")
	b.run("", shows, ". "+a.dir+"/temp.key", "eventually signed 200 "+atB+"/back", ". "+a.dir+"/boss.key", "signed 200 "+atB+"/back", "signed 200 "+s3B+"/",
		"signed 403 -X PUT -d x "+atB+"/new", "signed 403 "+s3B+"/private/", "signed 403 -X PUT "+s3B+"/mine", "signed 403 -X POST -d {} "+s3B+"/.weed-site-key",
		`! status 200 -H 'Weed-For-Filer: 1' -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" `+s3B+"/.weed/sites || exit 1",
		". "+a.dir+"/app.key", "signed 403 "+atB+"/back", "eventually shows site.status 'this site has their names'")
	b.run("", "weed shell -c 's3.bucket.create second'") // the shell does not sign with a mirrored key
	a.run("", ". ./temp.key", `env -u AWS_ACCESS_KEY_ID -u AWS_SECRET_ACCESS_KEY weed shell -c "s3.key.delete -yes $AWS_ACCESS_KEY_ID"`)
	b.run("", ". "+a.dir+"/temp.key", "eventually signed 403 "+atB+"/back")
	b.run("full rights", "weed shell -c 'site.promote -all'")
	b.run("", "eventually weed shell -c 'site.mirror -all -to=a'", "weed shell -c 's3.key.create -actions=Read,List late' > late.key", ". "+a.dir+"/boss.key",
		"eventually signed 200 -X PUT -d x "+atB+"/new")
	a.run("", ". "+b.dir+"/late.key", "eventually signed 200 "+atA+"/new")
}
