//go:build integration

package testcluster

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/wire"
)

// A start is one of the ways in which the manual and the packages start a store with S3.
type start struct {
	command string   // server, or the filer or s3 that runs beside a master and a volume server
	flags   []string // of that command
	keyIn   string   // config, AWS or MINIO; "" leaves it to the first key
	closed  bool     // all servers get one secret
}

var documentedStarts = map[string]start{
	"server -s3":                       {command: "server"},
	"server -s3 with MinIO's key":      {command: "server", keyIn: "MINIO"},
	"server -s3 with AWS's key":        {command: "server", keyIn: "AWS"},
	"server -s3 -s3.config":            {command: "server", keyIn: "config"},
	"server -s3 -closed":               {command: "server", flags: []string{"-closed"}},
	"the package":                      {command: "server", flags: []string{"-filer"}},
	"the image with MinIO's key":       {command: "server", flags: []string{"-filer", "-readTokens"}, keyIn: "MINIO"},
	"the compose file":                 {command: "filer", closed: true},
	"filer -s3 without a secret":       {command: "filer", keyIn: "AWS"},
	"s3 with a secret":                 {command: "s3", closed: true},
	"s3 with a secret and MinIO's key": {command: "s3", closed: true, keyIn: "MINIO"},
	"s3 without a secret":              {command: "s3", keyIn: "MINIO"},
}

// startedStore is a start that runs.
type startedStore struct {
	master     *Server
	gateway    string
	filer      string   // where files are served
	secretFile string   // "" if there is no secret
	env        []string // has the key TESTER, if the start has it there
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}

func (s start) run(t *testing.T) startedStore {
	c, dir := New(t), t.TempDir()
	store := startedStore{gateway: FreeAddr(t), env: map[string][]string{
		"AWS":   {"AWS_ACCESS_KEY_ID=TESTER", "AWS_SECRET_ACCESS_KEY=secret"},
		"MINIO": {"MINIO_ROOT_USER=TESTER", "MINIO_ROOT_PASSWORD=secret"},
	}[s.keyIn]}
	var common []string
	if s.closed {
		store.secretFile = filepath.Join(dir, "secret")
		common = []string{"-secretFile=" + store.secretFile}
		if err := secret.Write(store.secretFile, secret.New()); err != nil {
			t.Fatal(err)
		}
	}
	args := slices.Concat([]string{s.command, "-pulseSeconds=1", "-dir=" + filepath.Join(dir, "store")}, s.flags, common)
	if s.keyIn == "config" {
		args = append(args, "-s3.config="+identitiesFile(t))
	}
	store.filer = store.gateway
	if s.command == "filer" || slices.Contains(s.flags, "-filer") {
		store.filer = FreeAddr(t)
	}
	if s.command == "server" {
		store.master = &Server{Addr: FreeAddr(t), Dir: filepath.Join(dir, "store", "master")}
		store.secretFile = filepath.Join(dir, "store", "cluster.secret")
		args = append(args, "-master.port="+portOf(store.master.Addr), "-volume.port="+portOf(FreeAddr(t)))
		if store.filer != store.gateway {
			args = append(args, "-filer.port="+portOf(store.filer))
		}
	} else {
		store.master = c.StartMaster(common...)
		c.StartVolume(common...)
		args = append(args, "-master="+store.master.Addr, "-port="+portOf(store.filer))
	}
	if s.command != "s3" {
		args = append(args, "-s3", "-s3.port="+portOf(store.gateway))
	}
	startIn(t, dir, Place{Wrap: append([]string{"env"}, store.env...)}, args...)
	WaitFor(t, "the gateway is ready", func() error { return Do("GET", "http://"+store.gateway+"/readyz", "").Want(200) })
	return store
}

// identitiesFile has the administrator TESTER, and READER, who may only read. Their secret is "secret".
func identitiesFile(t *testing.T) string {
	name := filepath.Join(t.TempDir(), "identities.json")
	if err := os.WriteFile(name, []byte(`{"identities": [
		{"name": "t", "actions": ["Admin"], "credentials": [{"accessKey": "TESTER", "secretKey": "secret"}]},
		{"name": "r", "actions": ["Read", "List"], "credentials": [{"accessKey": "READER", "secretKey": "secret"}]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// shell runs a script, and wants a text in its output. The shell is told the master and the secret, or else has the key.
func (s startedStore) shell(t *testing.T, script, want string) error {
	cmd := exec.CommandContext(t.Context(), Binary(t), "shell", "-master="+s.master.Addr, "-c", script)
	if cmd.Env = []string{"WEED_SECRET_FILE=" + s.secretFile}; s.secretFile == "" {
		if cmd.Env = s.env; s.filer != "" { // without a secret the filer can prove nothing
			cmd.Args = append(cmd.Args, "-filer="+s.filer)
		}
	}
	if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), want) {
		return errors.Join(err, fmt.Errorf("%s: %s", script, out))
	}
	return nil
}

// Every documented start gives a whole console and shell, and shows strangers nothing.
func TestDocumentedStarts(t *testing.T) {
	t.Parallel()
	for name, start := range documentedStarts {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := start.run(t)
			waitShown(t, s.master, "/ui/login", "console.password")
			password, _ := os.ReadFile(filepath.Join(s.master.Dir, "console.password"))
			admin := logInAt(t, s.master, "", string(password))
			waitShown(t, s.master, "/ui/servers", s.gateway, admin.cookie)
			waitShown(t, s.master, "/ui/servers", s.filer, admin.cookie)
			if s.secretFile == "" {
				waitShown(t, s.master, "/ui/buckets", "Use this key", admin.cookie)
				admin.post("/ui/key", url.Values{"server": {s.filer}, "key": {"TESTER"}, "secret": {"secret"}}.Encode())
			}
			WaitFor(t, "the shell makes a bucket", func() error { return s.shell(t, "s3.bucket.create photos; s3.bucket.list", "photos") })

			admin.submit("/ui/buckets", "was created", "name", "films")
			content := strings.Repeat("a film ", 1000)
			WaitFor(t, "an upload", func() error {
				return Do("PUT", s.master.URL("/ui/content?replace=yes&path=/buckets/films/a"), content, admin.cookie, "X-Form-Token: "+admin.token).Want(201)
			})
			if got := admin.follow("/ui/buckets", "films", "a", "Download"); got != content {
				t.Errorf("from Buckets: %.300s", got)
			}
			if got := admin.follow("/ui/files", "buckets/", "films/", "a", "Download"); got != content {
				t.Errorf("from Files: %.300s", got)
			}
			if s.env != nil { // also where only the gateway knows the key
				if got := logInAt(t, s.master, "TESTER", "secret").follow("/ui/buckets", "films", "a", "Download"); got != content {
					t.Errorf("with the key: %.300s", got)
				}
			}
			if err := s.shell(t, "fs.configure -prefix=/buckets/films/ -collection=films; fs.verify; fs.cat /buckets/films/a", content); err != nil {
				t.Error(err)
			}

			for _, path := range []string{"/", "/buckets/", "/buckets/films/a", "/nothing", "/.weed/entries", "/.weed/conf", "/metrics"} {
				for _, method := range []string{"GET", "PUT", "DELETE"} {
					a := Do(method, "http://"+s.gateway+path, "", wire.HeaderForFiler+": 1")
					if s.filer == s.gateway && a.Status != 401 {
						t.Errorf("a stranger's %s %s: %v", method, path, a.Err())
					}
				}
			}
			if s.filer != s.gateway && Do("GET", "http://"+s.gateway+"/.weed/conf", "", wire.HeaderForFiler+": 1", "Authorization: Bearer TESTER:secret").Status == 200 {
				t.Error("a filer with a port of its own is served on the gateway's, too")
			}
		})
	}
}

// On the gateway's port only a key with the action Admin reaches the filer.
func TestFilerOnGatewayPortWantsAdmin(t *testing.T) {
	t.Parallel()
	s := start{command: "server", keyIn: "config"}.run(t)
	for key, status := range map[string]int{"TESTER:secret": 200, "TESTER:wrong": 401, "READER:secret": 401} {
		for _, expect := range []string{"Expect: 100-continue", "X-None: 1"} {
			a := Do("POST", "http://"+s.gateway+"/.weed/verify", "{}", wire.HeaderForFiler+": 1", "Authorization: Bearer "+key, expect)
			if err := a.Want(status); err != nil {
				t.Errorf("%s, %s: %v", key, expect, err)
			}
		}
	}
}
