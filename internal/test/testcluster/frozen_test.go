//go:build integration

package testcluster_test

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"weed/internal/test/redistest"
	"weed/internal/test/testcluster"
	"weed/s3/request"
	"weed/s3/signature"
)

// frozenStore is a server of this tree on what testdata/0.2.0/freeze.sh has stored with that release.
type frozenStore struct {
	*testing.T
	dir                    string
	volume, filer, gateway string
}

func (s *frozenStore) file(name string) string {
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil {
		s.Fatal(err)
	}
	return string(text)
}

func startFrozen(t *testing.T, name string) *frozenStore {
	s := &frozenStore{T: t, dir: t.TempDir(), filer: testcluster.FreeAddr(t), gateway: testcluster.FreeAddr(t)}
	if out, err := exec.Command("tar", "-C", s.dir, "-xzf", "testdata/0.2.0/"+name+".tar.gz").CombinedOutput(); err != nil {
		t.Fatal(err, string(out))
	}
	port := func(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
	flags := []string{"-dir=" + filepath.Join(s.dir, "data"), "-filer", "-filer.port=" + port(s.filer), "-s3", "-s3.port=" + port(s.gateway),
		"-s3.uploadTime=1000000h"} // the open upload is as old as the archive
	if name == "redis" {
		flags = append(flags, "-filer.redis.server="+s.loadRedis())
	}
	c := testcluster.New(t)
	_, v := c.StartServer(flags...)
	s.volume = v.Addr
	c.WaitWritable()
	testcluster.WaitFor(t, "the gateway knows the first key", func() error { return s.s3("first", http.MethodGet, "/", "").Want(http.StatusOK) })
	testcluster.WaitFor(t, "the filer is ready", func() error { return s.get(s.filer, "/readyz").Want(http.StatusOK) })
	return s
}

// loadRedis starts a Redis with the frozen keys, and returns its address.
func (s *frozenStore) loadRedis() string {
	redis := redistest.Start(s.T).Addr()
	host, port, _ := net.SplitHostPort(redis)
	load := exec.Command("redis-cli", "-h", host, "-p", port, "--pipe")
	load.Stdin = strings.NewReader(s.file("redis.aof"))
	if out, err := load.CombinedOutput(); err != nil {
		s.Fatal(err, string(out))
	}
	return redis
}

func (s *frozenStore) get(addr, target string, headers ...string) testcluster.Answer {
	return testcluster.Do(http.MethodGet, "http://"+addr+target, "", headers...)
}

// s3 sends a request with the key of a user.
func (s *frozenStore) s3(user, method, target, body string) testcluster.Answer {
	head := request.Head{Method: method, Host: s.gateway}
	head.SetTarget(target)
	signer := signature.Signer{Region: "us-east-1"}
	signer.AccessKey, signer.Secret, _ = strings.Cut(strings.TrimSpace(s.file("keys/"+user)), ":")
	if _, err := signer.Sign(&head, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
		s.Fatal(err)
	}
	var headers []string
	for _, f := range head.Fields {
		headers = append(headers, f.Name+": "+f.Value)
	}
	return testcluster.Do(method, "http://"+s.gateway+target, body, headers...)
}

// want wants a status, and each text in the body or among the headers.
func (s *frozenStore) want(a testcluster.Answer, status int, texts ...string) {
	s.Helper()
	var response bytes.Buffer
	_ = a.Header.Write(&response)
	response.Write(a.Body)
	if err := a.Want(status); err != nil {
		s.Error(err)
	}
	for _, text := range texts {
		if !strings.Contains(response.String(), text) {
			s.Errorf("%q is missing in %.1000s", text, response.String())
		}
	}
}

func (s *frozenStore) wantContent(a testcluster.Answer, content string) {
	s.Helper()
	if a.Status != http.StatusOK || string(a.Body) != content {
		s.Errorf("status %d with %d bytes, want %d bytes: %.200q", a.Status, len(a.Body), len(content), a.Body)
	}
}

func repeatedLine(line string, size int) string {
	return strings.Repeat(line+"\n", size/len(line)+1)[:size]
}

// TestDataOf020 reads all that the release 0.2.0 has stored, and goes on writing.
func TestDataOf020(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"embedded", "redis"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startFrozen(t, name)
			s.checkFiles()
			s.checkBucket()
			s.checkRights()
			s.completeUpload()
		})
	}
}

func (s *frozenStore) checkFiles() {
	s.wantContent(s.get(s.volume, "/"+strings.TrimSpace(s.file("blob.fid"))), repeatedLine("blob", 3000))
	s.wantContent(s.get(s.filer, "/docs/chunks"), repeatedLine("chunks", 2500000))
	s.wantContent(s.get(s.filer, "/logs/a"), repeatedLine("logged", 9000))
	s.want(s.get(s.filer, "/docs/deep/small"), http.StatusOK, repeatedLine("small", 100), "Content-Type: text/x-small")
	s.want(s.get(s.filer, "/docs/deleted"), http.StatusNotFound)
	s.want(s.get(s.filer, "/docs/", "Accept: application/json"), http.StatusOK, "/docs/chunks", "/docs/deep")
	s.want(testcluster.Do(http.MethodPut, "http://"+s.filer+"/logs/b", repeatedLine("new", 9000)), http.StatusCreated)
	s.want(s.get(s.filer, "/logs/b?metadata=true"), http.StatusOK, `"Collection":"logs"`) // by the stored rule
}

func (s *frozenStore) checkBucket() {
	get := func(target string) testcluster.Answer { return s.s3("first", http.MethodGet, "/photos"+target, "") }
	s.wantContent(get("/medium"), repeatedLine("medium", 70000))
	s.wantContent(get("/chunks"), repeatedLine("chunks", 9000000))
	s.wantContent(get("/parts"), repeatedLine("part1x", 5<<20)+repeatedLine("part2x", 1000))
	s.want(get("/parts?partNumber=2"), http.StatusPartialContent, repeatedLine("part2x", 1000), `-2"`)
	s.want(get("/public/small"), http.StatusOK, repeatedLine("small", 100), "X-Amz-Meta-Camera: old")
	s.want(get("/public/small?tagging"), http.StatusOK, "<Key>year</Key><Value>2026</Value>")
	s.want(get("?list-type=2"), http.StatusOK, "<KeyCount>4</KeyCount>", "<Key>chunks</Key>", "<Size>5243880</Size>")
	s.want(get("?tagging"), http.StatusOK, "<Key>team</Key><Value>press</Value>")
	s.want(get("?policy"), http.StatusOK, "arn:aws:s3:::photos/public/*")
	s.want(s.get(s.gateway, "/photos/public/small", "Origin: https://app.example.com"), http.StatusOK,
		"Access-Control-Allow-Origin: https://app.example.com")
}

func (s *frozenStore) checkRights() {
	s.want(s.get(s.gateway, "/photos/public/small"), http.StatusOK) // by the bucket's policy
	s.want(s.get(s.gateway, "/photos/parts"), http.StatusForbidden)
	s.want(s.s3("alice", http.MethodGet, "/photos/parts", ""), http.StatusOK)         // by her group
	s.want(s.s3("alice", http.MethodGet, "/photos/medium", ""), http.StatusForbidden) // by her policy
	s.want(s.s3("alice", http.MethodPut, "/photos/new", "text"), http.StatusForbidden)
	s.want(s.s3("bob", http.MethodGet, "/photos/parts", ""), http.StatusForbidden) // his key is disabled
}

func (s *frozenStore) completeUpload() {
	element := func(name, target string) string {
		a := s.s3("first", http.MethodGet, target, "")
		found := regexp.MustCompile("<" + name + ">([^<]+)").FindSubmatch(a.Body)
		if found == nil {
			s.Fatalf("no %s: %v", name, a.Err())
		}
		return string(found[1])
	}
	upload := "/photos/open?uploadId=" + element("UploadId", "/photos?uploads")
	parts := fmt.Sprintf("<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>", element("ETag", upload))
	s.want(s.s3("first", http.MethodPost, upload, parts), http.StatusOK)
	s.wantContent(s.s3("first", http.MethodGet, "/photos/open", ""), repeatedLine("part1x", 20000))
}
