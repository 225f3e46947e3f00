//go:build integration

package cmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"weed/cmd/internal/node"
	"weed/internal/test/freeport"
	"weed/internal/test/testfiles"

	s3request "weed/s3/request"
	"weed/s3/signature"
)

// s3Store is a `weed server -s3` in a directory that outlives it.
type s3Store struct {
	dir, master, gateway string
	flags                []string
}

func newS3Store(t *testing.T) *s3Store {
	for _, names := range node.KeyVariables { // of whoever runs the tests
		t.Setenv(names[0], "")
		t.Setenv(names[1], "")
	}
	t.Setenv("WEED_SECRET", "")
	s := &s3Store{dir: t.TempDir()}
	master, gateway := freeport.Port(t), freeport.Port(t)
	s.master, s.gateway = fmt.Sprint("127.0.0.1:", master), fmt.Sprint("127.0.0.1:", gateway)
	s.flags = []string{"server", "-s3", "-dir=" + s.dir, fmt.Sprint("-master.port=", master), fmt.Sprint("-volume.port=", freeport.Port(t)),
		fmt.Sprint("-s3.port=", gateway), "-pulseSeconds=1", "-volume.fsync=never"}
	return s
}

// shell runs commands with the secret of the store, and returns what they print.
func (s *s3Store) shell(t *testing.T, commands string) string {
	t.Helper()
	code, stdout, stderr := run(t, "shell", "-master="+s.master, "-s3="+s.gateway, "-secretFile="+filepath.Join(s.dir, "cluster.secret"), "-c", commands)
	if code != exitOK {
		t.Fatalf("%s: exit code %d, %s", commands, code, stderr)
	}
	return stdout
}

type s3TestKey struct{ AccessKey, SecretKey string }

func (s *s3Store) makeKey(t *testing.T) (key s3TestKey) {
	t.Helper()
	if err := json.Unmarshal([]byte(s.shell(t, "s3.key.create -json alice")), &key); err != nil || key.SecretKey == "" {
		t.Fatal(key, err)
	}
	return key
}

// awaits waits until the gateway answers a request that is signed with a key with a status, and returns how long it took.
func (s *s3Store) awaits(t *testing.T, key s3TestKey, status int) time.Duration {
	t.Helper()
	begun := time.Now()
	last := "nothing"
	for pause := time.NewTicker(20 * time.Millisecond); time.Since(begun) < patience; <-pause.C {
		head := s3request.Head{Method: "GET", Host: s.gateway}
		head.SetTarget("/")
		if _, err := (signature.Signer{AccessKey: key.AccessKey, Secret: key.SecretKey, Region: "us-east-1"}).Sign(&head, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
			t.Fatal(err)
		}
		r, err := http.NewRequestWithContext(t.Context(), "GET", "http://"+s.gateway+"/", nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range head.Fields {
			r.Header.Set(f.Name, f.Value)
		}
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			last = err.Error()
			continue
		}
		_ = answer.Body.Close()
		if last = answer.Status; answer.StatusCode == status {
			return time.Since(begun)
		}
	}
	t.Fatalf("the gateway answers %s, want %d", last, status)
	return 0
}

// TestS3Keys: keys that a shell makes and disables count for a gateway, and outlive its servers.
func TestS3Keys(t *testing.T) {
	s := newS3Store(t)
	former := filepath.Join(s.dir, "s3.credentials")
	testfiles.Write(t, former, []byte(`{"accessKey":"FORMER","secretKey":"of the file"}`))
	p := start(t, s.flags...)
	s.awaits(t, s3TestKey{"FORMER", "of the file"}, 200)
	if _, err := os.Stat(former); !errors.Is(err, fs.ErrNotExist) {
		t.Error("the file of a key that was taken over is still there:", err)
	}
	if info, err := os.Stat(filepath.Join(s.dir, "cluster.secret")); err != nil || info.Mode() != 0o600 {
		t.Error(info, err)
	}
	kept, stopped := s.makeKey(t), s.makeKey(t)
	t.Log("a new key works after", s.awaits(t, stopped, 200))
	s.shell(t, "s3.key.disable "+stopped.AccessKey)
	t.Log("a disabled key stops after", s.awaits(t, stopped, 403))
	s.shell(t, "s3.bucket.create photos; s3.bucket.create films; s3.bucket.delete films")
	if got := s.shell(t, "s3.bucket.list"); !strings.Contains(got, "photos") || strings.Contains(got, "films") {
		t.Error(got)
	}

	if code := p.signalUntilExit(t, syscall.SIGTERM); code != exitOK && code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit code %d", code)
	}
	start(t, s.flags...)
	s.awaits(t, kept, 200)
	s.awaits(t, stopped, 403)
	s.awaits(t, s3TestKey{"FORMER", "of the file"}, 200)
	if got := s.shell(t, "s3.key.list -secrets"); !strings.Contains(got, kept.SecretKey) || strings.Count(got, "\n") != 4 {
		t.Error(got)
	}
}

// TestFirstS3Key: the first start makes a key, which the shell shows, and the second none.
func TestFirstS3Key(t *testing.T) {
	s := newS3Store(t)
	p := start(t, s.flags...)
	p.waitFor(t, "a first key for S3 clients was created")
	handed := filepath.Join(s.dir, "s3.first-key")
	p.waitFor(t, handed)
	var keys []s3TestKey
	if err := json.Unmarshal([]byte(s.shell(t, "s3.key.list -secrets -json")), &keys); err != nil || len(keys) != 1 {
		t.Fatal(keys, err)
	}
	if strings.Contains(p.log(), keys[0].SecretKey) {
		t.Error("the secret key is in the log")
	}
	text, err := os.ReadFile(handed)
	if want := "AWS_ACCESS_KEY_ID=" + keys[0].AccessKey + "\nAWS_SECRET_ACCESS_KEY=" + keys[0].SecretKey + "\n"; string(text) != want {
		t.Errorf("%s holds %q, want %q: %v", handed, text, want, err)
	}
	if info, err := os.Stat(handed); err != nil || info.Mode() != 0o600 {
		t.Error(info, err)
	}
	s.awaits(t, keys[0], 200)
	p.signalUntilExit(t, syscall.SIGTERM)
	start(t, s.flags...)
	s.awaits(t, keys[0], 200)
	if got := s.shell(t, "s3.key.list"); strings.Count(got, "\n") != 2 {
		t.Error(got)
	}
}

func TestKeyOfAnApplicationIsNoSecondRoot(t *testing.T) {
	privatePlace(t)
	s := newS3Store(t)
	app, root := s3TestKey{"application", "its-own-secret"}, s3TestKey{"minioadmin", "the-root-secret"}
	for i, key := range []s3TestKey{app, root} {
		t.Setenv(node.KeyVariables[i][0], key.AccessKey)
		t.Setenv(node.KeyVariables[i][1], key.SecretKey)
	}
	start(t, "server", s.dir, "--address", s.gateway, "--console-address", s.master, fmt.Sprint("-volume.port=", freeport.Port(t)))
	s.awaits(t, root, http.StatusOK)
	s.awaits(t, app, http.StatusForbidden)
	awaitRun(t, "status", s.gateway) // the tools work with these variables
	wantRun(t, "bucket create photos", exitOK)
	wantRun(t, "check", exitOK)
}
