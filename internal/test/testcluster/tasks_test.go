//go:build integration && linux

package testcluster

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/internal/test/need"
)

// reader is a user who follows a page of the manual in a terminal.
type reader struct {
	t      *testing.T
	dir    string
	master string // host:port
	env    []string
	blocks []string // the page's blocks of shell commands and nginx settings, in order
}

// newReader reads a page. The pairs replace its addresses and paths by those of the test; $HOME in a replacement is the reader's directory.
func newReader(t *testing.T, page string, master *Server, pairs ...string) *reader {
	t.Helper()
	r := &reader{t: t, dir: t.TempDir(), master: master.Addr}
	path := strings.Join([]string{r.dir, filepath.Join(s3Tools(t), "bin"), os.Getenv("PATH"), "/usr/sbin"}, ":")
	// The endpoint refuses connections. Without it, a page that names no endpoint would send the aws CLI to AWS.
	r.env = []string{"PATH=" + path, "HOME=" + r.dir, "LANG=C.UTF-8", "AWS_EC2_METADATA_DISABLED=true", "AWS_ENDPOINT_URL=http://" + FreeAddr(t)}
	weed := fmt.Sprintf("#!/bin/sh\nexec %s \"$@\" -master=%s\n", Binary(t), master.Addr)
	if secret := filepath.Join(filepath.Dir(master.Dir), "cluster.secret"); fileExists(secret) {
		r.env = append(r.env, "WEED_SECRET_FILE="+secret)
	}
	r.write("weed", weed)
	for i := range pairs {
		pairs[i] = strings.ReplaceAll(pairs[i], "$HOME", r.dir)
	}
	text := strings.NewReplacer(pairs...).Replace(projectFile(t, page))
	for _, block := range regexp.MustCompile("(?s)```(?:sh|nginx)\n(.*?)```").FindAllStringSubmatch(text, -1) {
		r.blocks = append(r.blocks, block[1])
	}
	return r
}

func fileExists(name string) bool {
	_, err := os.Stat(name)
	return err == nil
}

// write creates a file through another process. A script that this process had open for writing could be "busy" in a parallel test's child.
func (r *reader) write(name, text string) {
	r.t.Helper()
	cmd := exec.Command("sh", "-c", `cat > "$0" && chmod 700 "$0"`, filepath.Join(r.dir, name))
	cmd.Stdin = strings.NewReader(text)
	if out, err := cmd.CombinedOutput(); err != nil {
		r.t.Fatalf("%v: %s", err, out)
	}
}

// run types the steps into one shell. All of them must succeed, and the output must contain want.
func (r *reader) run(want string, steps ...string) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), 3*time.Minute)
	defer cancel()
	// A key needs up to two seconds to reach the gateway. So the checks of a change are repeated.
	script := "eventually() { until \"$@\"; do sleep 0.1; done; }\n" +
		"status() { [ \"$(curl -s -o /dev/null -w '%{http_code}' \"${@:2}\")\" = \"$1\" ]; }\n" +
		"signed() { status \"$@\" --aws-sigv4 aws:amz:us-east-1:s3 -H x-amz-content-sha256:UNSIGNED-PAYLOAD -u \"$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY\"; }\n" +
		strings.Join(steps, "\n")
	cmd := exec.CommandContext(ctx, "bash", "-ec", script)
	var out bytes.Buffer
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = r.dir, r.env, &out, &out, 10*time.Second
	if err := cmd.Run(); err != nil || !strings.Contains(out.String(), want) {
		r.t.Fatalf("%v, want %q in the output of\n%s\noutput:\n%s", err, want, script, &out)
	}
}

// needs fails the test if a program is missing.
func (r *reader) needs(programs ...string) {
	r.t.Helper()
	for _, program := range programs {
		cmd := exec.Command("sh", "-c", `command -v "$0"`, program)
		if cmd.Env = r.env; cmd.Run() != nil {
			need.Missing(r.t, program, need.Tools)
		}
	}
}

// withStore starts `weed server -s3` for a page, and returns the page's reader and the URL of S3.
func withStore(t *testing.T, page string, flags []string, pairs ...string) (*reader, string) {
	t.Helper()
	addr := FreeAddr(t)
	_, port, _ := net.SplitHostPort(addr)
	master, _ := New(t).StartServer(append(flags, "-s3", "-s3.port="+port)...)
	WaitFor(t, "the gateway is ready", func() error { return Do(http.MethodGet, "http://"+addr+"/readyz", "").Want(http.StatusOK) })
	r := newReader(t, page, master, append(pairs, "127.0.0.1:8333", addr)...)
	firstKeyFile := filepath.Join(filepath.Dir(master.Dir), "s3.first-key")
	r.write("first.key", "set -a; . "+firstKeyFile+"; set +a\n")
	r.run("", "eventually test -s "+firstKeyFile)
	// Without -s3 the shell would first try the default port, until the masters know the gateway.
	r.write("weed", fmt.Sprintf("#!/bin/sh\nexec %s \"$@\" -master=%s -s3=%s\n", Binary(t), master.Addr, addr))
	return r, "http://" + addr
}

const (
	firstKey = ". ./first.key"
	// limitedKey is the result of docs/guide/keys.md, which other pages begin with.
	limitedKey = `weed shell -c 's3.bucket.create photos'; eval "$(weed shell -c 's3.key.create -actions=Read:photos,Write:photos,List:photos app')"`
)

func keyWorks(s3 string) string { return "eventually signed 200 " + s3 + "/photos/" }

// TestTasks runs the commands of the README's S3 example and of the pages in docs/guide and docs/tasks.
func TestTasks(t *testing.T) {
	t.Parallel()
	s3Tools(t)
	tasks := map[string]func(*testing.T, string){
		"README.md":                    taskReadme,
		"docs/reference/access.md":     taskAccess,
		"docs/reference/identity.md":   taskIdentity,
		"docs/reference/encryption.md": taskEncryption,
		"docs/reference/events.md":     taskEvents,
		"docs/reference/versioning.md": taskVersioning,
		"docs/guide/keys.md":           taskBucketKey,
		"docs/tasks/public-bucket.md":  taskPublicBucket,
		"docs/tasks/share-link.md":     taskShareLink,
		"docs/tasks/nginx-tls.md":      taskNginx,
		"docs/guide/failure.md":        taskReplaceDisk,
		"docs/tasks/from-minio.md":     taskFromMinIO,
		"docs/guide/second-site.md":    taskSecondSite,
		"docs/tasks/mount.md":          taskMount,
		"docs/tasks/website.md":        taskWebsite,

		"docs/guide/start.md":          guideStart,
		"docs/guide/hardware.md":       guideHardware,
		"docs/guide/disks.md":          guideDisks,
		"docs/guide/network.md":        guideNetwork,
		"docs/guide/three-machines.md": guideThreeMachines,
		"docs/guide/backups.md":        guideBackups,
		"docs/guide/monitoring.md":     guideMonitoring,
		"docs/guide/upgrade.md":        guideUpgrade,
		"docs/guide/staging-copy.md":   guideStagingCopy,

		"docs/tasks/applications.md":       taskApplications,
		"docs/tasks/tls.md":                taskTLS,
		"docs/tasks/something-is-wrong.md": taskSomethingIsWrong,
	}
	pages, _ := filepath.Glob("../../../docs/*/*.md")
	for _, page := range pages {
		if name := filepath.Base(page); name == "containers.md" || name == "minio-compose.md" {
			continue // make docker-test follows them
		}
		if page = strings.TrimPrefix(page, "../../../"); tasks[page] == nil && !strings.HasPrefix(page, "docs/design/") && !strings.HasPrefix(page, "docs/reference/") {
			t.Errorf("%s needs a test here", page)
		}
	}
	for page, task := range tasks {
		t.Run(filepath.Base(page), func(t *testing.T) {
			t.Parallel()
			task(t, page)
		})
	}
}

func taskReadme(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.run("hello weed!", strings.ReplaceAll(r.blocks[2], "localhost:9333", r.master))
	r.run("hello weed!", r.blocks[3], keyWorks(s3), r.blocks[4])
}

func taskAccess(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.env = append(r.env, "AWS_ENDPOINT_URL="+s3, "AWS_DEFAULT_REGION=us-east-1")
	for i, want := range []string{"Refused for anonymous: no statement", `Allowed for alice: statement 1 ("OwnFolder") of the bucket's policy`, "hello weed!\n"} {
		r.run(want, firstKey, "eventually signed 200 "+s3+"/", r.blocks[i])
	}
	r.run("OwnFolder", firstKey, "status 403 "+s3+"/home/public.txt", "weed shell -c 's3.bucket.access -public home' 2>&1 | grep 'custom policy'", "aws s3api get-bucket-policy --bucket home")
}

func taskVersioning(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.env = append(r.env, "AWS_ENDPOINT_URL="+s3)
	for i, want := range []string{"latest   deleted  a.txt", "first\n", "has restored 1 object (6 B) and added 0 delete markers.\nTo undo it: weed bucket rewind -to=",
		`"Mode": "GOVERNANCE"`, "would remove 1 entry (8 B)", "docs holds 5 objects of at most 1000000."} {
		r.run(want, firstKey, "eventually signed 200 "+s3+"/", r.blocks[i])
	}
	r.run("first", firstKey, "signed 200 "+s3+"/docs/a.txt", "weed shell -c 's3.bucket.quota -objects=5 docs' | grep 'of at most 100 GiB'",
		"signed 403 -X PUT -d x "+s3+"/docs/more", "weed shell -c 's3.bucket.lifecycle docs' | grep 'logs: prefix .logs/.: delete objects after 30 days'",
		"weed shell -c 's3.bucket.lock -enable -yes docs' | grep 'retention of 30 days'",
		"weed shell -c 's3.bucket.rewind -to='$(aws s3api list-object-versions --bucket docs --prefix a.txt --query 'Versions[1].LastModified' --output text)' docs a.txt' 2>&1 | grep 'quota.*To undo it'",
		"weed shell -c 's3.bucket.lifecycle -id=logs -remove docs' | grep 'no lifecycle rules'", "cat old.txt")
}

func taskEncryption(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.env = append(r.env, "AWS_ENDPOINT_URL="+s3)
	for i, want := range []string{`"ServerSideEncryption": "AES256"`, "payroll         2"} {
		r.run(want, firstKey, "eventually signed 200 "+s3+"/", r.blocks[i])
	}
	r.run("hello weed!", firstKey, "weed shell -c 's3.kms.delete payroll' 2>&1 | grep 'vault/pay.txt'", "aws s3 cp s3://vault/pay.txt -")
}

func taskEvents(t *testing.T, page string) {
	hook := FreeAddr(t)
	r, s3 := withStore(t, page, nil, "127.0.0.1:8000", hook, ", 8000)", ", "+portOf(hook)+")")
	r.env = append(r.env, "AWS_ENDPOINT_URL="+s3)
	r.needs("python3")
	// Without -filer the shell would first try the default port, until the masters know the gateway.
	r.run("", `sed -i 's/ -s3=\(.*\)/& -filer=\1/' weed`)
	r.run("are paused (maintenance)", firstKey, "eventually signed 200 "+s3+"/", r.blocks[0], r.blocks[1], `trap "kill $! || true" EXIT`,
		"eventually status 501 "+hook, r.blocks[2], "eventually grep -x 'ObjectCreated:Put my cat.jpg' events.log", r.blocks[3], r.blocks[4],
		"eventually grep -x 'ObjectTagging:Put my cat.jpg' events.log", "weed shell -c 's3.target.delete thumbnails' 2>&1 | grep 'uploads still sends'",
		"weed shell -c 's3.pause; s3.bucket.events uploads' 2>&1 | grep -c 'paused (by an administrator)' | grep -x 2",
		"weed shell -c 's3.target.set -signingKey=new thumbnails; s3.target.test thumbnails' 2>&1 | grep '401 Unauthorized'",
		r.blocks[5], "weed shell -c s3.target.list | grep 'no targets'")
}

func taskBucketKey(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.run("12 hello.txt", r.blocks[0], r.blocks[1], ". ./app.key", keyWorks(s3), r.blocks[2],
		"weed shell -c 's3.bucket.create other'", "signed 403 "+s3+"/other/", "signed 200 "+s3+"/photos/hello.txt",
		r.blocks[3], "eventually signed 403 "+s3+"/photos/hello.txt")
	r.run("alice", r.blocks[4])
}

func taskPublicBucket(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.run("hello weed!", firstKey, r.blocks[0], r.blocks[1], "status 403 "+s3+"/site/", "status 403 -X DELETE "+s3+"/site/hello.txt",
		r.blocks[2], "status 403 "+s3+"/site/hello.txt")
	r.run("only to ACLs", firstKey, "weed shell -c 's3.bucket.access -acls=on site'", "signed 200 -X PUT -H x-amz-acl:public-read-write "+s3+"/site?acl=",
		r.blocks[2], "weed shell -c 's3.bucket.access -public site'", "status 200 "+s3+"/site/hello.txt", "status 403 -X PUT -d x "+s3+"/site/new")
}

func taskShareLink(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.run("hello weed!", limitedKey, keyWorks(s3), r.blocks[0], r.blocks[1], "status 403 "+s3+"/photos/hello.txt")
}

func taskNginx(t *testing.T, page string) {
	front := FreeAddr(t)
	_, port, _ := net.SplitHostPort(front)
	r, _ := withStore(t, page, []string{"-trustedProxies=127.0.0.1"}, "sudo ", "", "/etc/nginx", "$HOME", "listen 443", "listen "+front,
		"https://s3.example.com", "https://localhost:"+port, "s3.example.com", "localhost")
	r.needs("nginx", "openssl")
	if !strings.Contains(r.blocks[0], " -s3 -trustedProxies=127.0.0.1\n") {
		t.Fatalf("the page starts the store with other flags than the test: %s", r.blocks[0])
	}
	// Instead of the page's reload, the test starts its own nginx. It is one process, so that it ends with the shell.
	settings := "daemon off; master_process off; pid nginx.pid; events {}\nhttp {\naccess_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		settings += kind + "_temp_path " + kind + ";\n"
	}
	r.write("nginx.conf", settings+r.blocks[2]+"}\n")
	r.run("hello weed!", firstKey, r.blocks[1], `nginx -p "$HOME" -c nginx.conf -e stderr &`, `trap "kill $!" EXIT`,
		"eventually status 200 --cacert s3.crt https://localhost:"+port+"/healthz", r.blocks[4])
}

// guideDisks follows the page with -disks. Here it is followed twice with -dir: for a disk that works, and for a disk that is gone.
// A new directory stands for a new disk.
func taskReplaceDisk(t *testing.T, page string) {
	c, first, second := New(t), t.TempDir(), filepath.Join(t.TempDir(), "disk2")
	master, _ := c.StartServer("-dir=" + first + "," + second)
	c.WaitWritable()
	r := newReader(t, page, master, "/srv/weed/disk2", second)
	r.run(second, "echo 'hello weed!' > hello.txt", "for i in 1 2 3 4 5 6; do curl -f -F file=@hello.txt "+master.URL("/submit")+" >> stored; done", retried(r.blocks[0]))
	r.run("is drained", r.blocks[1])
	r.run("The rebuild has ended", "rm -r "+second, r.blocks[4])
	r.run("moved between disks", retried(r.blocks[5]))
	r.run("nothing to give up", r.blocks[6])
	r.run("hello weed!", `for fid in $(grep -o '[0-9]*,[0-9a-f]\{10,\}' stored); do curl -fL `+master.URL("/")+`$fid; done`)
	r.run("is given up", "rm -r "+second, "missing() { weed shell -c disk.list | grep missing; }; eventually missing", r.blocks[2])
	r.run("is in service", "weed shell -c 'disk.replace "+second+"'")
}

func taskMount(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil)
	r.needs("s3fs", "fusermount3")
	need.Root(t, "mount with FUSE", tryFUSE(t.TempDir()))
	t.Cleanup(func() { _ = syscall.Unmount(filepath.Join(r.dir, "photos"), syscall.MNT_DETACH) }) // after a failure
	r.run("from-rclone.txt\nfrom-s3fs.txt", limitedKey, keyWorks(s3), r.blocks[0], "eventually signed 200 "+s3+"/photos/from-rclone.txt",
		r.blocks[1], "signed 200 "+s3+"/photos/from-s3fs.txt")
}

// tryFUSE mounts and unmounts a file system without a server.
func tryFUSE(dir string) error {
	device, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer device.Close()
	if err := syscall.Mount("probe", dir, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", device.Fd())); err != nil {
		return err
	}
	return syscall.Unmount(dir, syscall.MNT_DETACH)
}
