//go:build integration && long

package testcluster

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/test/need"
	"weed/internal/test/testfiles"
	"weed/internal/wire"
)

// frontedStore is a master and three volume servers, each below a path of one nginx.
type frontedStore struct {
	*Cluster
	dir, tools    string
	plain, secure string // the addresses of nginx
}

func startFrontedStore(t *testing.T) *frontedStore {
	s := &frontedStore{New(t), t.TempDir(), need.FromTarget(t, "WEED_BLOB_CLIENTS", "blob-clients"), FreeAddr(t), FreeAddr(t)}
	page, err := os.ReadFile("../../../docs/reference/files-and-blobs.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)```nginx\n(.*?)```").FindStringSubmatch(string(page))[1]
	location := func(path string, to *Server) string {
		return strings.NewReplacer("/weed01/", path, "127.0.0.1:8081", to.Addr).Replace(block)
	}
	locations := location("/master/", s.StartMaster("-volumeSizeLimitMB=2", "-defaultReplication=001", "-garbageThreshold=0.9"))
	for i := range 3 {
		path := fmt.Sprintf("/weed%d/", i)
		locations += location(path, s.StartVolume("-max=30", "-publicUrl="+s.plain+path))
	}
	s.run(need.Program(t, "openssl"), "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=weed", "-addext", "subjectAltName=IP:127.0.0.1",
		"-keyout", filepath.Join(s.dir, "key"), "-out", filepath.Join(s.dir, "cert"))
	testfiles.Write(t, filepath.Join(s.dir, "nginx.conf"), []byte("master_process off; "+nginxMain))
	testfiles.Write(t, filepath.Join(s.dir, "weed.conf"), fmt.Appendf(nil,
		"server { listen %s; listen %s ssl; ssl_certificate cert; ssl_certificate_key key; access_log requests;\n%s}", s.plain, s.secure, locations))
	startDaemon(t, need.Program(t, "nginx"), "-p", s.dir, "-c", "nginx.conf", "-e", "stderr")
	WaitFor(t, "nginx runs", func() error { return Do("GET", "http://"+s.plain+"/master/dir/assign", "").Want(200) })
	return s
}

// run runs a client that trusts the certificate of nginx.
func (s *frontedStore) run(program string, args ...string) string {
	s.t.Helper()
	cmd, cert := exec.CommandContext(s.t.Context(), program, args...), filepath.Join(s.dir, "cert")
	cmd.Env = []string{"HOME=" + s.dir, "NODE_PATH=" + filepath.Join(s.tools, "node_modules"), "NODE_EXTRA_CA_CERTS=" + cert, "SSL_CERT_FILE=" + cert}
	out, err := cmd.CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s %s: %v\n%s", program, args, err, out)
	}
	return string(out)
}

// fill fills a volume of a collection. It returns a file id, whose suffixes _1 to _4 hold "old".
func (s *frontedStore) fill(collection string) (fid string) {
	var at string
	WaitFor(s.t, "an assign", func() error {
		a := Do("GET", s.Masters[0].URL("/dir/assign?count=100000&collection="+collection), "")
		if a.Want(200) == nil {
			fid, at = a.Field(s.t, "fid"), "http://"+a.Field(s.t, "url")+"/"
		}
		return a.Want(200)
	})
	large := make([]byte, 16<<20) // so that the clients' writes cause no vacuum
	_, _ = rand.Read(large)
	for i, content := range []string{"old", "old", "old", "old", string(large)} {
		WaitFor(s.t, "a put", func() error { return Do("PUT", fmt.Sprint(at, fid, "_", i+1), content).Want(201) })
	}
	next := 5
	WaitFor(s.t, "new keys are refused", func() error {
		next++
		return Do("PUT", fmt.Sprint(at, fid, "_", next), "new").Want(503)
	})
	return fid
}

// await waits until both copies of a blob's volume are in a state, and take replacements.
func (s *frontedStore) await(fid string, is func(*wire.VolumeInfo) bool) {
	WaitFor(s.t, "the volume of "+fid, func() (err error) {
		copies := 0
		for _, v := range s.Volumes {
			var status struct{ Volumes []*wire.VolumeInfo }
			err = errors.Join(err, json.Unmarshal(Do("GET", v.URL("/status"), "").Body, &status))
			for _, info := range status.Volumes {
				if strings.HasPrefix(fid, fmt.Sprint(info.ID, ",")) && info.InSync && is(info) {
					copies, err = copies+1, errors.Join(err, Do("PUT", v.URL("/"+fid+"_4"), "again").Want(201))
				}
			}
		}
		if copies != 2 {
			return fmt.Errorf("%d copies are ready", copies)
		}
		return err
	})
}

// wantProxied waits until the log of nginx has a request.
func (s *frontedStore) wantProxied(method, fid string, status int) {
	pattern := regexp.MustCompile(fmt.Sprintf(`"%s /weed\d/%s\S* HTTP/1.1" %d`, method, fid, status))
	WaitFor(s.t, "nginx logs "+pattern.String(), func() error {
		if log, _ := os.ReadFile(filepath.Join(s.dir, "requests")); !pattern.Match(log) {
			return fmt.Errorf("the log has:\n%s", log)
		}
		return nil
	})
}

func TestBlobClientsBehindNginx(t *testing.T) {
	s := startFrontedStore(t)
	master, full, coded := s.Masters[0], s.fill("full"), s.fill("coded")
	s.run(Binary(t), "shell", "-master="+master.Addr, "-c", "erasure.set -collection=coded auto")
	crud := func(suffix, program, script, url string) {
		s.await(full, func(v *wire.VolumeInfo) bool { return v.Causes() == wire.ReadOnlyFull })
		s.await(coded, func(v *wire.VolumeInfo) bool { return v.Code != 0 })
		s.run(filepath.Join(s.tools, "bin", program), "compat/"+script, url, full+suffix, coded+suffix)
		for _, fid := range []string{full + suffix, coded + suffix} {
			s.wantProxied("(PUT|POST)", fid, 201)
			s.wantProxied("DELETE", fid, 202)
			s.wantProxied("GET", fid, 404)
		}
	}
	crud("_1", "python", "crud.py", master.URL("")) // this client drops the path of a master's URL
	crud("_2", "node", "crud.js", "http://"+s.plain+"/master")

	t.Log("the public addresses get a scheme")
	for i, v := range s.Volumes {
		v.Term()
		v.Restart(fmt.Sprintf("-publicUrl=https://%s/weed%d", s.secure, i))
	}
	s.WaitWritable()
	crud("_3", "node", "crud.js", "https://"+s.secure+"/master")
	fileURL := regexp.MustCompile(`"fileUrl": ?"https://` + s.secure + `/weed\d/(\d+,\w+)"`)
	if got := Do("POST", master.URL("/submit"), "content").Body; !fileURL.Match(got) {
		t.Errorf("/submit: %s", got)
	}
	got := s.run(Binary(t), "upload", "-master="+master.Addr, "-usePublicUrl", "compat/crud.py")
	if !fileURL.MatchString(got) {
		t.Fatalf("weed upload: %s", got)
	}
	s.wantProxied("PUT", fileURL.FindStringSubmatch(got)[1], 201)
}
