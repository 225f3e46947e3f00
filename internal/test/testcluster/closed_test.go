//go:build integration

package testcluster_test

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/internal/blob"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/test/testcert"
	"weed/internal/test/testcluster"
)

// closedCluster has a secret, TLS and an audit log.
type closedCluster struct {
	t   *testing.T
	dir string
	web *http.Client
}

// tool runs weed until it succeeds: masters may elect, and a new key takes a second.
func (c *closedCluster) tool(key string, args ...string) (printed string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, "weed "+strings.Join(args, " "), func() error {
		tool := exec.CommandContext(c.t.Context(), testcluster.Binary(c.t), args...)
		accessKey, secretKey, _ := strings.Cut(key, ":")
		var complaints strings.Builder
		tool.Dir, tool.Stderr, tool.Env = c.dir, &complaints, append(os.Environ(), "WEED_ACCESS_KEY="+accessKey, "WEED_SECRET_KEY="+secretKey)
		out, err := tool.Output()
		if printed = string(out); err != nil {
			return errors.New(printed + complaints.String())
		}
		return nil
	})
	return printed
}

// refused runs weed without a key, and wants it to fail with some advice.
func (c *closedCluster) refused(advice string, args ...string) {
	c.t.Helper()
	tool := exec.CommandContext(c.t.Context(), testcluster.Binary(c.t), args...)
	tool.Dir = c.t.TempDir()
	if said, err := tool.CombinedOutput(); err == nil || !strings.Contains(string(said), advice) {
		c.t.Errorf("weed %s: %v: %s; want %q", args[0], err, said, advice)
	}
}

// putToEachCopy has a user put a blob through both servers of its volume, and wants that name in all lines about it.
func (c *closedCluster) putToEachCopy(master *testcluster.Server, key string, known *secret.Secret) {
	fid := testcluster.Answer{Body: []byte(c.want(200, key, "GET", master, "/dir/assign"))}.Field(c.t, "fid")
	var found struct{ Locations []struct{ URL string } }
	id, err := blob.ParseFileID(fid)
	if err = errors.Join(err, json.Unmarshal([]byte(c.want(200, "", "GET", master, "/dir/lookup?fileId="+fid)), &found)); err != nil {
		c.t.Fatal(err)
	}
	token := trust.New(known, trust.Required).SignFor("writer", trust.Write, id, 1, time.Hour)
	for _, at := range found.Locations {
		var s testcluster.Server
		s.Addr = at.URL
		c.want(201, token, "PUT", &s, "/"+fid)
	}
	audit, _ := os.ReadFile(filepath.Join(c.dir, "audit"))
	put := `"from":"127.0.0.1","method":"PUT","path":"/` + fid + `"`
	if all, named := strings.Count(string(audit), put), strings.Count(string(audit), `"who":"writer",`+put); all < 3 || named != all {
		c.t.Errorf("%d of %d lines name the user; want all, and three at least", named, all)
	}
}

// want sends a request over TLS until it has a status. One that is to be refused must never succeed.
func (c *closedCluster) want(status int, key, method string, s *testcluster.Server, path string) (body string) {
	c.t.Helper()
	testcluster.WaitFor(c.t, fmt.Sprint(method, " ", path, " answers ", status), func() error {
		r, _ := http.NewRequest(method, "https://"+s.Addr+path, nil)
		if key != "" {
			r.Header.Set("Authorization", "Bearer "+key)
		}
		answer, err := c.web.Do(r)
		if err != nil {
			return err
		}
		defer answer.Body.Close()
		text, err := io.ReadAll(answer.Body)
		if status >= 400 && answer.StatusCode < 400 {
			c.t.Fatalf("%s %s is not refused", method, path)
		}
		if body = string(text); answer.StatusCode != status {
			return errors.New(answer.Status + " " + body)
		}
		return err
	})
	return body
}

// TestClosedCluster runs three masters, three volume servers, a filer and a gateway with one secret and TLS.
func TestClosedCluster(t *testing.T) {
	t.Parallel()
	dir, content, known := t.TempDir(), strings.Repeat("0123456789", 250_000), secret.New()
	cert, err := testcert.Write(dir)
	err = errors.Join(err, secret.Write(filepath.Join(dir, "secret"), known), os.WriteFile(filepath.Join(dir, "large"), []byte(content), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	withSecret, ca := "-secretFile="+filepath.Join(dir, "secret"), "-tls.ca="+cert.CertFile
	flags := []string{withSecret, "-tls.cert=" + cert.CertFile, "-tls.key=" + cert.KeyFile, "-tls.clientCA=" + cert.CertFile, "-auditLog=" + filepath.Join(dir, "audit")}
	cluster := testcluster.New(t)
	places := []testcluster.Place{testcluster.FreePlace(t), testcluster.FreePlace(t), testcluster.FreePlace(t)}
	masters := places[0].Addr + "," + places[1].Addr + "," + places[2].Addr
	for _, at := range places {
		cluster.StartMasterAt(at, append(flags, "-peers="+masters, "-defaultReplication=001", "-readTokens")...)
	}
	for range 3 {
		cluster.StartVolume(append(flags, "-fsync=never", "-max=20", "-readTokens")...)
	}
	filer, gateway, volume := cluster.StartFiler(flags...), cluster.StartGateway(flags...), cluster.Volumes[0]
	c := &closedCluster{t, dir, &http.Client{Transport: &http.Transport{DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: cert.Trust}}}}
	shell := func(script string) string {
		return c.tool("", "shell", withSecret, "-master="+masters, "-filer="+filer.Addr, "-s3="+gateway.Addr, "-c", script)
	}
	user := func(name, actions string) string {
		shell("user.set -actions=" + actions + " " + name)
		made := testcluster.Answer{Body: []byte(shell("user.key -json " + name))}
		return made.Field(t, "accessKey") + ":" + made.Field(t, "secretKey")
	}
	app, guest, admin := user("app", "Blobs,Admin:/app"), user("guest", "Read:/app"), user("ops", "Admin")

	// Tools work with the secret, with a key, and with a certificate.
	var stored []struct{ FID string }
	for _, login := range [][]string{{"", withSecret}, {app, ca}, {"", ca, "-tls.cert=" + cert.CertFile, "-tls.key=" + cert.KeyFile}} {
		tool := func(args ...string) string {
			return c.tool(login[0], append(append(args, "-server="+masters), login[1:]...)...)
		}
		if err := json.Unmarshal([]byte(tool("upload", "-maxMB=1", "large", "large")), &stored); err != nil {
			t.Fatal(err)
		}
		into := t.TempDir()
		tool("download", "-dir="+into, stored[0].FID)
		if got, err := os.ReadFile(filepath.Join(into, "large")); string(got) != content {
			t.Errorf("%d bytes came back: %v", len(got), err)
		}
		tool("delete", stored[1].FID)
		tool("benchmark", "-n=20", "-c=2", "-collection=")
	}
	c.tool(user("viewer", "ReadBlobs"), "download", ca, "-server="+masters, "-dir="+t.TempDir(), stored[0].FID)
	c.tool(app, "filer.copy", ca, "large", "https://"+filer.Addr+"/app/")
	wantText(t, "the shell", shell("fs.ls /app; s3.bucket.create photos"), "large")
	c.refused("the action ReadBlobs", "download", ca, "-server="+masters, stored[0].FID)
	c.refused("-tls.ca", "shell", withSecret, "-master="+masters, "-s3=https://"+gateway.Addr, "-c", "s3.bucket.list")
	c.putToEachCopy(cluster.Masters[0], app, known)
	fid := "/" + stored[0].FID
	if c.want(200, guest, "GET", filer, "/app/large") != content || c.want(200, app, "GET", cluster.Masters[0], fid) != content {
		t.Error("another content came back")
	}

	for _, m := range cluster.Masters { // of which two ask the leader
		c.want(200, "", "GET", m, "/dir/lookup?fileId="+stored[0].FID)
		c.want(401, "", "GET", m, fid)
		c.want(401, "", "GET", m, "/dir/assign")
		c.want(403, guest, "GET", m, "/dir/assign")
		c.want(200, app, "GET", m, "/dir/assign")
		c.want(403, app, "GET", m, "/col/delete?collection=photos")
		c.want(401, admin, "GET", m, "/internal/s3/keys")
	}
	c.want(200, admin, "GET", cluster.Masters[0], "/vol/grow?count=1")
	c.want(401, "", "DELETE", volume, fid+"?jwt=hidden")
	c.want(401, "", "GET", filer, "/app/large")
	c.want(403, guest, "DELETE", filer, "/app/large")
	c.want(403, "", "GET", gateway, "/photos")
	logs := ""
	for _, s := range []*testcluster.Server{cluster.Masters[1], volume, filer, gateway} {
		c.want(200, "", "GET", s, "/healthz")
		c.want(401, "", "GET", s, "/metrics")
		c.want(401, admin+"x", "GET", s, "/metrics")
		if page := c.want(200, admin, "GET", s, "/metrics"); !strings.Contains(page, "\nweed_wrong_logins_total ") || strings.Contains(page, "weed_wrong_logins_total 0") {
			t.Errorf("%s has counted no wrong login", s.Addr)
		}
		logs += s.Log()
	}

	audit, _ := os.ReadFile(filepath.Join(dir, "audit"))
	wantText(t, "the audit log", string(audit),
		`"server":"volume","who":"app","from":"127.0.0.1","method":"DELETE"`, `"server":"volume","who":"certificate test"`,
		`"server":"master","who":"ops"`, `"path":"/vol/grow","params":"count=1","status":200`, `"names":["user/guest","name=guest actions=Read:/app disabled=false"]`,
		`"server":"filer","who":"guest"`, `"path":"/app/large","status":403`, `"names":["CreateBucket photos/"]`, `"who":"a wrong login"`)
	for _, hidden := range []string{known.Text(), app[21:], admin[21:], "hidden"} {
		if strings.Contains(logs+string(audit), hidden) {
			t.Errorf("a log has %s", hidden)
		}
	}
}
