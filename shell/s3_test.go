package shell

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/s3/keyring"
	"weed/s3/request"
	"weed/s3/signature"
)

// s3Cluster answers as masters that keep keys, and as a gateway that keeps buckets.
type s3Cluster struct {
	keys    wire.S3Keys
	records keyring.Records
	mu      sync.Mutex
	buckets []string
	clients map[string]bool // the addresses of the connections so far
	reused  atomic.Bool     // a connection has had several requests
}

func (s *s3Cluster) serveMaster(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var change wire.S3KeyChange
	if r.Method == "POST" {
		if err := json.NewDecoder(r.Body).Decode(&change); err != nil || change.Revision != s.keys.Revision {
			w.WriteHeader(http.StatusPreconditionFailed)
			return
		}
		s.keys.Revision++
		s.keys.Keys = slices.DeleteFunc(s.keys.Keys, func(k wire.S3Key) bool { return k.AccessKey == change.Key.AccessKey })
		if r.URL.Path == wire.PathS3KeyPut {
			at, _ := s.keys.Search(change.Key.AccessKey)
			s.keys.Keys = slices.Insert(s.keys.Keys, at, change.Key)
		}
	}
	_ = json.NewEncoder(w).Encode(s.keys)
}

// serveGateway takes requests that are signed with a key on record.
func (s *s3Cluster) serveGateway(w http.ResponseWriter, r *http.Request) {
	ring := keyring.New(keyring.Config{Records: s.records})
	_, err := ring.Begin(r.Context(), nil)
	head := request.Head{Method: r.Method, Host: r.Host}
	for name, values := range r.Header {
		head.Fields = append(head.Fields, request.Field{Name: name, Value: values[0]})
	}
	head.SetTarget(r.RequestURI)
	c, parseErr := request.Parse(head, nil)
	if err == nil && parseErr == nil {
		_, err = signature.New(ring).Open(&c, nil, 0, 0, time.Now())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clients == nil {
		s.clients = map[string]bool{}
	}
	if s.clients[r.RemoteAddr] && !r.Close {
		s.reused.Store(true)
	}
	s.clients[r.RemoteAddr] = true
	at := slices.Index(s.buckets, c.Bucket)
	switch {
	case err != nil || parseErr != nil:
		w.WriteHeader(403)
		fmt.Fprintf(w, "<Error><Code>AccessDenied</Code><Message>%v %v.</Message></Error>", err, parseErr)
	case c.Op == request.CreateBucket:
		s.buckets = append(s.buckets, c.Bucket)
	case c.Op == request.ListObjectsV2: // one on each of two pages
		next := "<NextContinuationToken>2</NextContinuationToken>"
		if c.Params.Get("continuation-token") == "2" {
			next = ""
		}
		fmt.Fprintf(w, "<ListBucketResult>%s<Contents><Key>a</Key><Size>1024</Size></Contents></ListBucketResult>", next)
	case c.Op == "ListObjectVersions": // the key may only list objects
		w.WriteHeader(403)
		fmt.Fprint(w, "<Error><Code>AccessDenied</Code></Error>")
	case c.Op == request.DeleteBucket && at < 0:
		w.WriteHeader(404)
		fmt.Fprint(w, "<Error><Code>NoSuchBucket</Code><Message>The specified bucket does not exist.</Message></Error>")
	case c.Op == request.DeleteBucket:
		s.buckets = slices.Delete(s.buckets, at, at+1)
	case c.Op == request.ListBuckets: // one on each page
		page := s.buckets[:1]
		next := "<ContinuationToken>2</ContinuationToken>"
		if c.Params.Get("continuation-token") == "2" {
			page, next = s.buckets[1:], ""
		}
		fmt.Fprint(w, "<ListAllMyBucketsResult><Buckets>")
		for _, b := range page {
			fmt.Fprintf(w, "<Bucket><Name>%s</Name><CreationDate>2026-01-02T03:04:05.000Z</CreationDate></Bucket>", b)
		}
		fmt.Fprintf(w, "</Buckets>%s</ListAllMyBucketsResult>", next)
	}
}

// TestS3KeysOfOldMasters: a master that does not know the path is to be upgraded.
func TestS3KeysOfOldMasters(t *testing.T) {
	b := newBench(t, nil)
	b.master.status[wire.PathS3Keys] = 404
	if err := b.Run(bg, "s3.key.list"); !strings.Contains(text(err), "upgrade it") {
		t.Error(err)
	}
}

// TestS3 makes keys and buckets, and sees what comes of them.
func TestS3(t *testing.T) {
	cluster := &s3Cluster{keys: wire.S3Keys{Cluster: "c"}}
	master := httptest.NewServer(http.HandlerFunc(cluster.serveMaster))
	defer master.Close()
	gateway := httptest.NewServer(http.HandlerFunc(cluster.serveGateway))
	defer gateway.Close()
	c, err := client.New(client.Config{Masters: []string{master.Listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ofCluster := secret.New()
	cluster.records = keyring.Records{Masters: c, Secret: ofCluster}
	b := newBench(t, func(cfg *Config) {
		cfg.Client, cfg.Gateway = c, gateway.Listener.Addr().String()
		cfg.Secret = func() (*secret.Secret, error) { return ofCluster, nil }
	})
	run := func(line, want string) string {
		t.Helper()
		err := b.Run(bg, line)
		got := b.out.take() + text(err)
		if !strings.Contains(got, want) {
			t.Fatalf("%s: %q, want %q", line, got, want)
		}
		return got
	}
	run("s3.key.create -actions=Reed alice", `unknown action "Reed"`)
	run("s3.key.create -actions= alice", `unknown action ""`)
	run("s3.key.create -actions=Read:photos alice", "export AWS_ACCESS_KEY_ID=WEED")
	var root s3Key
	if err := json.Unmarshal([]byte(run("s3.key.create -json bob", `"actions":["Admin"]`)), &root); err != nil || len(root.SecretKey) != 40 {
		t.Fatalf("%+v, %v", root, err)
	}
	run("s3.bucket.create photos; s3.bucket.create 'a b'", "The bucket photos is ready.\nThe bucket a b is ready.\n")
	run("s3.bucket.list -json", `[{"name":"photos","createdSecond":1767323045},{"name":"a b","createdSecond":1767323045}]`)
	run("s3.bucket.list -json -sizes", `{"name":"a b","createdSecond":1767323045,"objects":2,"sizeBytes":2048}]`)
	run("s3.bucket.list -sizes", "2  2.0 KiB       unknown       unknown")
	run("s3.bucket.list -sizes", "4  4.0 KiB       unknown       unknown") // the total
	if !cluster.reused.Load() {
		t.Error("each request for a size has had a connection of its own")
	}
	run("s3.bucket.delete photos; s3.bucket.delete photos", "photos is deleted.\ns3.bucket.delete: The specified bucket does not exist")
	if got := run("s3.key.list", "alice  Read:photos"); strings.Contains(got, root.SecretKey) {
		t.Error("a list shows secrets that nobody has asked for")
	}
	run("s3.key.list -secrets", root.SecretKey)
	run("s3.key.disable "+root.AccessKey+"; s3.key.list", "disabled\n")
	run("s3.bucket.list", "a b") // with the key that the secret stands for
	run("s3.key.disable -undo "+root.AccessKey+"; s3.bucket.list", "a b")
	narrowed := keyring.Key{AccessKey: "A-narrowed", Secret: "a long secret", Identity: "bob", Actions: []string{"Admin"}, Narrowed: true,
		Policy: []byte(`{"Statement":{"Effect":"Allow","Action":"s3:GetObject","Resource":"*"}}`)}
	if err := cluster.records.Add(bg, narrowed); err != nil {
		t.Fatal(err)
	}
	if first, err := firstAdmin(bg, &cluster.records); err != nil || first.AccessKey != root.AccessKey {
		t.Errorf("the shell signs with %s: %v", first.AccessKey, err)
	}
	run("s3.key.delete -yes A-narrowed", "is deleted")
	run("s3.key.delete "+root.AccessKey, "add -yes")
	run("s3.key.delete -yes "+root.AccessKey, "is deleted")
	run("s3.key.delete -yes "+root.AccessKey, "no such access key")
	ofCluster = secret.New()
	run("s3.key.list", "refused: this was sealed with another secret")
	run("s3.bucket.list", "opens no key that may do everything: this was sealed with another secret")
	ofCluster = nil
	run("s3.key.create carol", "-secretFile")
	run("s3.key.list", "alice")
}

// TestConvertTakesPaths: a directory is named as elsewhere in the shell, or by its last name.
func TestConvertTakesPaths(t *testing.T) {
	for _, arg := range []string{"photos", "/buckets/photos", "/buckets/photos/"} {
		if c := new(s3BucketConvert); c.Check([]string{arg}) != nil || c.bucket != "photos" {
			t.Errorf("%s: %q", arg, c.bucket)
		}
	}
}

// TestAnswersOfGateways: the shell waits for a gateway to learn its key, and takes no failure for a result.
func TestAnswersOfGateways(t *testing.T) {
	var unknown atomic.Int32
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case unknown.Add(-1) >= 0:
			http.Error(w, "<Error><Code>InvalidAccessKeyId</Code></Error>", http.StatusForbidden)
		case r.URL.Path == "/proxy/slow":
			fmt.Fprint(w, "<Error><Code>NoSuchBucket</Code><Message>It is gone.</Message></Error>")
		case r.URL.Path == "/proxy/newb":
			http.Error(w, "<Error><Code>NoSuchBucket</Code><Message>It is gone.</Message></Error>", http.StatusNotFound)
		case r.URL.Path == "/proxy/photos":
			fmt.Fprint(w, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
		default:
			http.NotFound(w, r)
		}
	}))
	defer gateway.Close()
	b := newBench(t, func(cfg *Config) {
		cfg.Gateway = gateway.URL + "/proxy"
		cfg.Key = func(context.Context) (string, string, error) { return "KEY", "secret", nil }
	})
	unknown.Store(1)
	for _, c := range [][2]string{
		{"s3.bucket.versioning photos", "is enabled"}, {"s3.bucket.rewind -to=1h slow", "It is gone"}, {"s3.bucket.lifecycle other", "404 Not Found"},
		{"s3.policy.explain ann s3:CreateBucket newb", "the name newb is free"}, {"s3.policy.explain ann s3:GetObject newb/k", "It is gone"},
	} {
		err := b.Run(bg, c[0])
		if got := b.out.take() + text(err); !strings.Contains(got, c[1]) {
			t.Errorf("%s: %q, want %q", c[0], got, c[1])
		}
	}
}
