//go:build integration

package cmd

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/cmd/internal/moveport"
	"weed/internal/test/need"
	"weed/internal/test/testfiles"
)

// isolatedVariable gives the binary to a test that runs in its own network namespace.
const isolatedVariable = "CMD_TEST_ISOLATED"

// inOwnNetwork runs a test again in a process where the default ports are free. It reports whether the caller is that process.
func inOwnNetwork(t *testing.T) bool {
	t.Helper()
	if path := os.Getenv(isolatedVariable); path != "" {
		binary.once.Do(func() { binary.path = path })
		need.Root(t, "raise loopback", exec.Command(need.Program(t, "ip"), "link", "set", "lo", "up").Run())
		t.Setenv("MINIO_ROOT_USER", "minioadmin")
		t.Setenv("MINIO_ROOT_PASSWORD", "minioadmin")
		t.Setenv("WEED_PULSE_SECONDS", "1")
		return true
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.timeout=10m")
	child.Env = append(os.Environ(), isolatedVariable+"="+build(t))
	child.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	var out strings.Builder
	child.Stdout, child.Stderr = &out, &out
	need.Root(t, "create a network namespace", child.Start())
	if err := child.Wait(); err != nil {
		t.Errorf("%v:\n%s", err, out.String())
	}
	return false
}

// occupy runs another application at a port.
func occupy(t *testing.T, port int) io.Closer {
	t.Helper()
	ln, err := net.Listen("tcp", ":"+strconv.Itoa(port))
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.NotFoundHandler()}
	go server.Serve(ln)
	t.Cleanup(func() { server.Close() })
	return server
}

func startReady(t *testing.T, line string) *process {
	t.Helper()
	p := start(t, strings.Fields(line)...)
	p.waitFor(t, "weed is ready")
	return p
}

func (p *process) stop(t *testing.T) {
	t.Helper()
	p.signal(t, syscall.SIGTERM)
	p.exit(t)
}

// awaitHealth returns the line of the first health check that passes.
func awaitHealth(t *testing.T) string {
	t.Helper()
	for begun, pause := time.Now(), time.NewTicker(100*time.Millisecond); ; <-pause.C {
		code, stdout, stderr := run(t, "health")
		if code == exitOK {
			return stdout
		}
		if time.Since(begun) > patience {
			t.Fatal(stderr)
		}
	}
}

// asRoot sends a signed request to port 9000, and repeats it after a 503, as S3 clients do.
func asRoot(t *testing.T, path string, flags ...string) string {
	t.Helper()
	out, err := exec.Command(need.Program(t, "curl"), append(flags, "-sf", "--retry", "30", "--retry-delay", "1", "--noproxy", "*", "--aws-sigv4", "aws:amz:x:s3",
		"-u", "minioadmin:minioadmin", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", "http://127.0.0.1:9000"+path)...).Output()
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return string(out)
}

func mkdirs(t *testing.T, dir string, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := os.MkdirAll(filepath.Join(dir, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
}

func TestEmptyDirectoriesBecomeBucketsOnce(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	dir := t.TempDir()
	mkdirs(t, dir, "photos", "deleted", "No_Bucket", "lost+found")
	testfiles.Write(t, filepath.Join(dir, "full/file"), nil)
	t.Setenv("MINIO_DEFAULT_BUCKETS", "named")
	startWith := func(want string) *process {
		p := start(t, "server", dir)
		await(t, http.StatusOK, "GET", "http://127.0.0.1:9000/minio/health/live", "")
		if got := strings.Join(regexp.MustCompile(`<Name>\w+`).FindAllString(asRoot(t, "/"), -1), ""); got != want {
			t.Fatalf("the buckets are %s, want %s", got, want)
		}
		return p
	}
	// The first start fails after the volume server has taken the directory.
	damaged := testfiles.Write(t, filepath.Join(dir, "s3.credentials"), []byte("damaged"))
	wantRun(t, "server "+dir, exitFailure, "s3.credentials", "No_Bucket", "it is not empty")
	os.Remove(damaged)

	p := startWith("<Name>deleted<Name>named<Name>photos")
	asRoot(t, "/photos/a", "-XPUT", "-dx", "-H", "x-amz-acl: public-read")
	await(t, http.StatusForbidden, "GET", "http://127.0.0.1:9000/photos/a", "")
	asRoot(t, "/deleted", "-XDELETE")
	p.stop(t)
	startWith("<Name>named<Name>photos")
}

func TestStoreKeepsItsDataWhenPortsMove(t *testing.T) {
	for name, line := range map[string]string{"dir": "server %s/d1",
		"disks": "server -disks=%s/d{1...3} -disks.sameDevice -s3 -s3.port=9000 -s3.bucketDirs -movePorts -readTokens"} {
		t.Run(name, func(t *testing.T) {
			if !inOwnNetwork(t) {
				return
			}
			dir, content := t.TempDir(), strings.Repeat("in a volume ", 1000)
			mkdirs(t, dir, "d1/photos", "d2", "d3")
			line := fmt.Sprintf(line, dir)
			p := startReady(t, line)
			if got := awaitHealth(t); !strings.Contains(got, ":9333") || strings.Contains(p.log(), "takes other ports") {
				t.Fatalf("free ports have moved: %s", got)
			}
			asRoot(t, "/photos/a", "-XPUT", "-d", content)
			restart := func(busy ...int) moveport.Moves {
				p.stop(t)
				for _, port := range busy {
					defer occupy(t, port).Close()
				}
				p = start(t, strings.Fields(line)...)
				p.waitFor(t, "master listens")
				if name == "disks" && len(moveport.Load([]string{dir + "/d2"})) == 0 {
					t.Error("a master has moved, and a crash would lose its port")
				}
				p.waitFor(t, "weed is ready")
				awaitHealth(t)
				if asRoot(t, "/photos/a") != content {
					t.Fatal("the object has changed")
				}
				asRoot(t, "/photos/b", "-XPUT", "-d", content)
				return moveport.Load([]string{dir + "/d1"})
			}
			first := restart(8080, 9333, 9335)
			if second := restart(first["volume.port"]); second["master.port"] != first["master.port"] || second["volume.port"] == first["volume.port"] {
				t.Errorf("only the busy port should move again: %v, then %v", first, second)
			}
			if name == "disks" { // two masters at new addresses would wait for the third
				p.stop(t)
				os.RemoveAll(dir + "/d3")
				occupy(t, first["disks.masterPort"])
				wantRun(t, line, exitFailure, "stop the other process, or mount the disk")
			}
		})
	}
}

func TestStoreDoesNotLeaveItsPortsToItsCopy(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	for _, place := range []string{"-dir=%s/d", "-disks.sameDevice -disks=%s/d{1...3}"} {
		dir, copied := t.TempDir(), filepath.Join(t.TempDir(), "copy")
		line := "server -s3 -readTokens " + place
		startReady(t, fmt.Sprintf(line, dir)).stop(t)
		if out, err := exec.Command("cp", "-a", dir, copied).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		original := startReady(t, fmt.Sprintf(line, dir))
		start(t, strings.Fields(fmt.Sprintf(line, copied)+" -movePorts -s3.port=9100")...).waitFor(t, "in use by a store with the same secret")
		original.stop(t)
	}
}

func TestToolsDoNotGuessBetweenTwoStores(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	dirs := []string{t.TempDir(), t.TempDir()}
	for _, p := range []*process{start(t, "server", dirs[0]), start(t, "server", dirs[1], "--address", ":9100")} {
		p.waitFor(t, "weed is ready")
	}
	if got := awaitHealth(t); strings.Count(got, " at ") != 6 {
		t.Errorf("each store has three ports: %s", got)
	}
	for _, line := range []string{"shell -c volume.list", "backup -all -to=" + t.TempDir(), "trace -for=1s"} {
		wantRun(t, line, exitFailure, "for the store in "+dirs[0], "for the store in "+dirs[1])
	}
	for _, line := range []string{"upload " + dirs[0] + "/.weed.id", "download 1,01637037d6", "benchmark -n=1", "shell -s3=127.0.0.1:9100 -c volume.list"} {
		wantRun(t, line, exitFailure, "the command needs -master")
	}
	wantRun(t, "server "+t.TempDir()+" --address :9200 --console-address :9333", exitFailure, "port 9333 is in use")
}

func TestToolsAndAStoreWithItsOwnIP(t *testing.T) {
	if !inOwnNetwork(t) {
		return
	}
	dir := t.TempDir()
	startReady(t, "server -s3 -closed -ip=127.0.0.2 -dir="+dir)
	awaitRun(t, "status", "127.0.0.2:8333")
	start(t, "trace").waitFor(t, "tracing 127.0.0.2:8333")
	for _, line := range []string{"shell -c volume.list", "shell -c s3.bucket.list", "shell -c fs.ls", "backup -all -to=" + t.TempDir()} {
		right := line + " -master=127.0.0.2:9333 -secretFile=" + dir + "/cluster.secret"
		wantRun(t, line, exitFailure, "run: weed "+right)
		wantRun(t, right, exitOK)
	}
}
