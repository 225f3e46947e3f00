//go:build integration

package testcluster_test

import (
	"bytes"
	"crypto/md5" //nolint:gosec // S3's ETags
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/test/redistest"
	"weed/internal/test/testcluster"
)

// filesWith returns the files below a directory that hold a text.
func filesWith(t *testing.T, dir, text string) (found []string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || !d.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		if bytes.Contains(content, []byte(text)) {
			found = append(found, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return found
}

// vault is one machine with a bucket that encrypts.
type vault struct {
	*machines
	*machine
	contents map[string]string // by target
}

const plainMark = "for our eyes only;"

func newVault(t *testing.T, flags ...string) *vault {
	t.Helper()
	c := newMachines(t, 1, func() testcluster.Place { return testcluster.FreePlace(t) })
	v := &vault{machines: c, machine: c.all[0], contents: map[string]string{}}
	c.alone(v.machine, append(flags, "-secretFile="+c.secret, "-s3.config="+c.identities, "-s3.buckets=vault", "-trustedProxies=127.0.0.1",
		"-auditLog="+filepath.Join(filepath.Dir(v.dir), "audit.log"))...)
	testcluster.WaitFor(t, "the bucket takes objects", func() error {
		return s3Do(v.s3, http.MethodPut, "/vault/plain", strings.Repeat("for everybody;", 1000)).Want(http.StatusOK)
	})
	return v
}

// says runs commands of the shell. They must print a text, and succeed unless it begins with "!".
func (v *vault) says(want, commands string) {
	v.t.Helper()
	want, fails := strings.CutPrefix(want, "!")
	tool := testcluster.StartAt(v.t, v.at, "shell", "-master="+v.at.Addr, "-filer="+v.filerAt, "-s3="+v.s3, "-secretFile="+v.secret, "-c", commands)
	if code := tool.Wait(); (code != 0) != fails || !strings.Contains(tool.Log(), want) {
		v.t.Fatalf("%s: exit code %d, want %q in\n%s", commands, code, want, tool.Log())
	}
}

func (v *vault) want(status int, a testcluster.Answer) testcluster.Answer {
	v.t.Helper()
	if err := a.Want(status); err != nil {
		v.t.Fatal(err)
	}
	return a
}

// fill writes objects in rows, in chunks and in parts, at both ports.
func (v *vault) fill() {
	v.t.Helper()
	v.says("with the key payroll", "s3.kms.create payroll; s3.bucket.encryption -enable -key=payroll vault")
	for name, times := range map[string]int{"head": 1, "row": 100, "chunk": 5000, "chunks": 150_000} {
		content := strings.Repeat(plainMark, times)
		v.contents["/vault/s3-"+name], v.contents["/vault/filer-"+name], v.contents["/vault/copy-"+name] = content, content, content
		v.want(200, s3Do(v.s3, http.MethodPut, "/vault/s3-"+name, content, withSSE))
		v.want(201, testcluster.Do(http.MethodPut, "http://"+v.filerAt+"/buckets/vault/filer-"+name, content, s3Login))
		v.want(200, s3Do(v.s3, http.MethodPut, "/vault/copy-"+name, "", "x-amz-copy-source: /vault/s3-"+name))
	}
	id := regexp.MustCompile("<UploadId>(.*)</UploadId>").FindSubmatch(v.want(200, s3Do(v.s3, http.MethodPost, "/vault/parts?uploads=", "")).Body)
	list := ""
	for i, part := range []string{strings.Repeat(plainMark, 300_000), plainMark} {
		etag := v.want(200, s3Do(v.s3, http.MethodPut, fmt.Sprintf("/vault/parts?partNumber=%d&uploadId=%s", i+1, id[1]), part)).Header.Get("ETag")
		list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag)
		v.contents["/vault/parts"] += part
	}
	v.want(200, s3Do(v.s3, http.MethodPost, "/vault/parts?uploadId="+string(id[1]), "<CompleteMultipartUpload>"+list+"</CompleteMultipartUpload>"))
}

// reads compares all objects, and a range of each at the filer's port.
func (v *vault) reads() {
	v.t.Helper()
	for target, content := range v.contents {
		testcluster.WaitFor(v.t, "the gateway serves "+target, func() error {
			whole := s3Do(v.s3, http.MethodGet, target, "")
			tail := testcluster.Do(http.MethodGet, "http://"+v.filerAt+"/buckets"+target, "", s3Login, fmt.Sprintf("Range: bytes=%d-", len(content)/2))
			err := errors.Join(whole.Want(200), tail.Want(206))
			if err == nil && (string(whole.Body) != content || string(tail.Body) != content[len(content)/2:]) {
				v.t.Fatalf("%s has other bytes", target)
			}
			return err
		})
	}
}

func (v *vault) setSecrets(lines ...*secret.Secret) {
	v.t.Helper()
	text := ""
	for _, s := range lines {
		text += s.Text() + "\n"
	}
	if err := errors.Join(os.WriteFile(v.secret+".new", []byte(text), 0o600), os.Rename(v.secret+".new", v.secret)); err != nil {
		v.t.Fatal(err)
	}
}

// TestEncryptionAtRest searches all files for plain bytes, and then changes the secret, loses it, and loses the master and the metadata.
func TestEncryptionAtRest(t *testing.T) {
	t.Parallel()
	v := newVault(t)
	v.fill()
	key := []byte("a key that only the client has..")
	sum, encoded := md5.Sum(key), base64.StdEncoding.EncodeToString(key) //nolint:gosec // see the import
	const prefix = "x-amz-server-side-encryption-customer-"
	v.want(200, s3Do(v.s3, http.MethodPut, "/vault/own", plainMark, "X-Forwarded-Proto: https", prefix+"algorithm: AES256", prefix+"key: "+encoded,
		prefix+"key-md5: "+base64.StdEncoding.EncodeToString(sum[:])))
	v.want(400, testcluster.Do(http.MethodGet, "http://"+v.filerAt+"/buckets/vault/own", "", s3Login))
	v.want(400, testcluster.Do(http.MethodPut, "http://"+v.filerAt+"/buckets/vault/asked", plainMark, s3Login, withSSE))
	v.want(400, testcluster.Do(http.MethodPut, "http://"+v.filerAt+"/buckets/vault/s3-head?op=append", plainMark, s3Login))
	var cookie string
	testcluster.WaitFor(t, "the login", func() error {
		a := testcluster.Do(http.MethodPost, "http://"+v.at.Addr+"/ui/login", url.Values{"key": {s3Key.AccessKey}, "secret": {s3Key.Secret}}.Encode(),
			"Content-Type: application/x-www-form-urlencoded")
		cookie, _, _ = strings.Cut("Cookie: "+a.Header.Get("Set-Cookie"), ";")
		return a.Want(http.StatusSeeOther)
	})
	for key, shown := range map[string]string{"own": "only its client has the key", "parts": "key payroll"} {
		testcluster.WaitFor(t, "the console shows "+shown, func() error {
			if page := testcluster.Do(http.MethodGet, "http://"+v.at.Addr+"/ui/object?bucket=vault&key="+key, "", cookie).Body; !bytes.Contains(page, []byte(shown)) {
				return errors.New(string(page))
			}
			return nil
		})
	}
	v.says("!default of the bucket vault", "s3.kms.delete -force -yes payroll")
	saved := filepath.Join(filepath.Dir(v.dir), "saved.jsonl")
	v.says("new version", "s3.kms.rotate payroll; s3.kms.rotate default; fs.meta.save -o="+saved+" /")
	v.reads()
	v.awaitClean(v.machine)
	v.Kill()
	if len(filesWith(t, v.dir, "for everybody;")) == 0 {
		t.Error("the search does not find a plain object")
	}
	for _, text := range []string{plainMark, fmt.Sprintf("%x", md5.Sum([]byte(plainMark))), string(key), encoded} { //nolint:gosec // see the import
		if found := filesWith(t, filepath.Dir(v.dir), text); len(found) > 0 || strings.Contains(v.Log(), text) {
			t.Errorf("%q is in the log, or in %q", text, found)
		}
	}

	// The master's directory is lost, and the server gets a wrong secret.
	older, err := secret.Read(v.secret)
	if err = errors.Join(err, os.RemoveAll(filepath.Join(v.dir, "master"))); err != nil {
		t.Fatal(err)
	}
	newer := secret.New()
	v.setSecrets(newer)
	v.Restart()
	testcluster.WaitFor(t, "the start reports the secret", func() error {
		if !strings.Contains(v.Log(), "encrypted objects can't be read") {
			return errors.New(v.Log())
		}
		return s3Do(v.s3, http.MethodGet, "/vault/plain", "").Want(200)
	})
	v.want(500, s3Do(v.s3, http.MethodGet, "/vault/s3-head", ""))
	v.want(500, s3Do(v.s3, http.MethodPut, "/vault/refused", plainMark))

	// The secret changes as docs/reference/security.md says, without a restart.
	v.setSecrets(newer, older)
	v.reads()
	v.says("sealed with the first secret", "secret.reseal")
	v.Term()
	v.setSecrets(newer)
	v.Restart()
	v.reads()

	// The saved metadata has its keys, which the older secret has sealed.
	v.Term()
	if err := os.RemoveAll(filepath.Join(v.dir, "filer")); err != nil {
		t.Fatal(err)
	}
	v.setSecrets(newer, older)
	v.Restart("-filer.acceptEmptyStore")
	testcluster.WaitFor(t, "the filer is ready", func() error { return testcluster.Do(http.MethodGet, "http://"+v.filerAt+"/readyz", "").Want(200) })
	v.says("loaded", "fs.meta.load -yes "+saved)
	v.reads()
}

func TestEncryptionOnRedis(t *testing.T) {
	t.Parallel()
	v := newVault(t, "-filer.redis.server="+redistest.Start(t).Addr())
	v.fill()
	v.Term()
	v.Restart()
	v.reads()
	v.says("!With -force", "s3.bucket.encryption -disable vault; s3.kms.delete payroll")
	v.says("only be deleted: 9.", "s3.kms.delete -force -yes payroll")
	v.want(400, s3Do(v.s3, http.MethodGet, "/vault/parts", ""))
	v.want(200, s3Do(v.s3, http.MethodGet, "/vault/s3-chunks", ""))
}
