//go:build integration

package testcluster

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weed/s3/signature"
)

// revocations are the ways to take a right away, as commands of the shell. Each has a user of its own, whose name is also that of its
// key, its group and its policy. The policy lets the user read.
var revocations = []struct {
	command       string
	changesRights bool // a mirror refuses that
}{
	{command: "user.disable NAME"},
	{command: "s3.key.disable NAME"},
	{command: "user.delete -yes NAME"},
	{command: "s3.key.delete -yes NAME"},
	{"user.set -policies=deny NAME", true},
	{"user.set -groups= NAME", true},
	{"group.set -policies= NAME", true},
	{"policy.set -file=deny.json NAME", true},
}

const (
	readsPhotos   = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:GetObject"],"Resource":["arn:aws:s3:::photos/*"]}]}`
	revokedSecret = "secret-of-everybody"
)

// A revoker is a store in which rights are given, taken away, and written again.
type revoker struct {
	t       *testing.T
	server  *Server
	gateway string
	dir     string
}

func startRevoker(t *testing.T) *revoker {
	r := &revoker{t: t, dir: t.TempDir()}
	r.gateway, r.server = startS3Store(t)
	r.write("deny.json", strings.Replace(readsPhotos, "Allow", "Deny", 1))
	WaitFor(t, "the shell finds the gateway", func() error {
		_, err := r.try("shell", "-c", "store.upgrade -yes; policy.set -file=deny.json deny")
		return err
	})
	return r
}

func (r *revoker) addPhoto() *revoker {
	askSigned(r.t, "PUT", r.gateway, "/photos", "")
	askSigned(r.t, "PUT", r.gateway, "/photos/a", "a")
	return r
}

func (r *revoker) write(name, text string) string {
	if err := os.WriteFile(filepath.Join(r.dir, name), []byte(text), 0o600); err != nil {
		r.t.Fatal(err)
	}
	return filepath.Join(r.dir, name)
}

func (r *revoker) try(command string, args ...string) (string, error) {
	cmd := exec.CommandContext(r.t.Context(), Binary(r.t), append([]string{command, "-master=" + r.server.Addr}, args...)...)
	cmd.Dir, cmd.Env = r.dir, []string{"WEED_SECRET_FILE=" + filepath.Join(filepath.Dir(r.server.Dir), "cluster.secret"), "TMPDIR=" + r.dir}
	out, err := cmd.CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s %q: %w: %s", command, args, err, out)
	}
	return string(out), err
}

func (r *revoker) run(command string, args ...string) string {
	r.t.Helper()
	out, err := r.try(command, args...)
	if err != nil {
		r.t.Fatal(err)
	}
	return out
}

func (r *revoker) shell(script string) string {
	r.t.Helper()
	return r.run("shell", "-c", script)
}

func revokedName(way int) string { return fmt.Sprint("user", way) }

// forEveryUser joins a text for each user, and for those that are named.
func forEveryUser(text string, more ...string) string {
	var all []string
	for way := range revocations {
		more = append(more, revokedName(way))
	}
	for _, name := range more {
		all = append(all, strings.NewReplacer("NAME", name, "SECRET", revokedSecret, "READS", readsPhotos).Replace(text))
	}
	return strings.Join(all, ",")
}

func (r *revoker) importSeaweed(flags string, more ...string) string {
	r.write("users.json", `{"policies": {`+forEveryUser(`"NAME": READS`, more...)+
		`}, "groups": [`+forEveryUser(`{"name": "NAME", "members": ["NAME"], "policy_names": ["NAME"]}`, more...)+
		`], "identities": [`+forEveryUser(`{"name": "NAME", "credentials": [{"accessKey": "NAME", "secretKey": "SECRET"}]}`, more...)+`]}`)
	return r.shell("user.import " + flags + " users.json")
}

func (r *revoker) importMinIO(flags string, more ...string) string {
	var file bytes.Buffer
	archive := zip.NewWriter(&file)
	for name, member := range map[string]string{"policies": `"NAME": READS`, "users": `"NAME": {"secretKey": "SECRET", "status": "enabled"}`,
		"groups": `"NAME": {"status": "enabled", "members": ["NAME"]}`, "group_mappings": `"NAME": {"policy": "NAME"}`,
		"svcaccts": "", "user_mappings": "", "stsuser_mappings": ""} {
		w, _ := archive.Create("iam-assets/" + name + ".json")
		fmt.Fprintf(w, "{%s}", strings.Trim(forEveryUser(member, more...), ","))
	}
	if err := archive.Close(); err != nil {
		r.t.Fatal(err)
	}
	r.write("users.zip", file.String())
	return r.shell("user.import " + flags + " users.zip")
}

func (r *revoker) reads(name string) Answer {
	user := entrant{doors: &doors{startedStore: startedStore{gateway: r.gateway}, t: r.t}, key: signature.Signer{AccessKey: name, Secret: revokedSecret, Region: "x"}}
	return user.s3("GET", "/photos/a", "")
}

// await waits until a user can read. All earlier changes have reached the gateway then.
func (r *revoker) await(name string) {
	r.t.Helper()
	WaitFor(r.t, name+" reads", func() error { return r.reads(name).Want(http.StatusOK) })
}

func (r *revoker) awaitAll() *revoker {
	r.t.Helper()
	for way := range revocations {
		r.await(revokedName(way))
	}
	return r
}

// revoke takes the right of each user away. At a mirror, a change of rights must not report success.
func (r *revoker) revoke(atMirror bool) {
	r.t.Helper()
	for way, how := range revocations {
		command := strings.Replace(how.command, "NAME", revokedName(way), 1)
		if !atMirror || !how.changesRights {
			r.shell(command)
		} else if _, err := r.try("shell", "-c", command); err == nil || !strings.Contains(err.Error(), "is mirrored from the site a") {
			r.t.Errorf("%s at a mirror: %v", command, err)
		}
	}
}

func (r *revoker) wantRevoked(atMirror bool) {
	r.t.Helper()
	for way, how := range revocations {
		want := http.StatusForbidden
		if atMirror && how.changesRights {
			want = http.StatusOK
		}
		if err := r.reads(revokedName(way)).Want(want); err != nil {
			r.t.Errorf("after %s: %v", how.command, err)
		}
	}
}

// addReader creates a key that reads.
func (r *revoker) addReader(name string) string {
	r.shell("s3.key.create -actions=Read -accessKey=" + name + " -secretKey=" + revokedSecret + " " + name)
	return name
}

func startRevokerSites(t *testing.T) (a, b *revoker) {
	a, b = startRevoker(t).addPhoto(), startRevoker(t)
	a.importSeaweed("")
	b.shell("site.key -all -endpoint=http://" + a.gateway + " -o=" + filepath.Join(a.dir, "b.key") + " a")
	a.shell("site.add -endpoint=http://" + b.gateway + " -credentials=b.key b; site.mirror -all -to=b")
	return a, b.awaitAll()
}

// Each way to revoke, against each way in which records are written again.
func TestRevokedStaysRevoked(t *testing.T) {
	t.Parallel()
	imports := func(run func(*revoker, string, ...string) string) func(*testing.T) {
		return func(t *testing.T) {
			r := startRevoker(t).addPhoto()
			run(r, "")
			r.awaitAll().revoke(false)
			report := run(r, "", "later")
			r.await("later")
			r.wantRevoked(false)
			for way, how := range revocations {
				if !strings.Contains(report, revokedName(way)) {
					t.Errorf("the import does not say what it has kept after %s:\n%s", how.command, report)
				}
			}
			run(r, "-overwrite")
			r.awaitAll()
		}
	}
	for name, rewrite := range map[string]func(*testing.T){
		"an import from SeaweedFS": imports((*revoker).importSeaweed),
		"an import from MinIO":     imports((*revoker).importMinIO),
		"a mirror and its promotion": func(t *testing.T) {
			a, b := startRevokerSites(t)
			b.revoke(true)
			b.await(a.addReader("later"))
			b.wantRevoked(true)
			b.shell("site.promote -all")
			b.await(b.addReader("promoted"))
			b.wantRevoked(true)
		},
		"a promotion and the way back": func(t *testing.T) {
			a, b := startRevokerSites(t)
			a.revoke(false)
			b.await(a.addReader("later"))
			b.wantRevoked(false)
			b.shell("site.promote -all")
			b.addReader("promoted")
			WaitFor(t, "the new home sends its users back", func() error {
				_, err := b.try("shell", "-c", "site.mirror -all -to=a")
				return errors.Join(err, a.reads("promoted").Want(http.StatusOK))
			})
			a.wantRevoked(false)
			b.wantRevoked(false)
		},
		"the restore of a bucket": func(t *testing.T) {
			r, target := startRevoker(t).addPhoto(), t.TempDir()
			r.importSeaweed("")
			r.awaitAll().run("backup", "-all", "-to="+target)
			r.revoke(false)
			askSigned(t, "PUT", r.gateway, "/photos/a", "replaced")
			r.run("restore", "-from="+target, "-bucket=photos", "-overwrite")
			r.await(r.addReader("later"))
			if got := string(r.reads("later").Body); got != "a" {
				t.Errorf("the restored object is %q", got)
			}
			r.wantRevoked(false)
		},
		"a gateway's file": func(t *testing.T) {
			r := startRevoker(t).addPhoto()
			r.importSeaweed("")
			r.awaitAll().revoke(false)
			r.server.Term()
			r.server.Restart("-s3.config=" + r.write("file.json", `{"identities": [`+
				forEveryUser(`{"name": "NAME", "actions": ["Read"], "credentials": [{"accessKey": "NAME", "secretKey": "SECRET"}]}`, "configured")+`]}`))
			r.await("configured")
			r.await(r.addReader("later"))
			r.wantRevoked(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			rewrite(t)
		})
	}
}
