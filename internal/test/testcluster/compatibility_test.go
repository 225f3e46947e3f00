//go:build integration

package testcluster

import (
	"bytes"
	"errors"
	"fmt"
	"image"
	"image/png"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/unserved"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/test/miniotest"
	"weed/s3/request"
	"weed/s3/signature"
)

// A foreignRequest is a row of the tables in docs/reference/compatibility.md. Its entries are "name=value" or "Header: value". An obeyed entry goes on
// with " -> " and a text that appears in the outcome only with that entry.
type foreignRequest struct {
	name string
	// try sends the request with one more parameter or some headers. after is the state of the store that the request concerns.
	try                      func(query string, headers ...string) (a Answer, after string)
	untouched                string // is in after if nothing has changed
	obeyed, refused, ignored []string
}

func (r *foreignRequest) with(entry string) (status int, outcome string) {
	var a Answer
	var after string
	if strings.Contains(entry, ": ") {
		a, after = r.try("", entry)
	} else {
		a, after = r.try(entry)
	}
	return a.Status, shown(a) + " then " + after
}

func shown(a Answer) string { return fmt.Sprintf("status %d %v %s", a.Status, a.Header, a.Body) }

func entryName(entry string) string { return entry[:strings.IndexAny(entry, "=:")] }

type foreignStore struct {
	t                 *testing.T
	master, filer, s3 string
	names             int
}

func startForeignStore(t *testing.T) *foreignStore {
	filer := FreeAddr(t)
	_, port, _ := net.SplitHostPort(filer)
	s3, master := startS3Store(t, "-filer", "-filer.port="+port)
	WaitFor(t, "the store is ready", func() error { return Do("GET", "http://"+s3+"/readyz", "").Want(200) })
	askSigned(t, "PUT", s3, "/bucket", "")
	return &foreignStore{t: t, master: master.URL(""), filer: "http://" + filer, s3: s3}
}

func (s *foreignStore) fresh(prefix string) string {
	s.names++
	return fmt.Sprint(prefix, s.names)
}

func (s *foreignStore) must(a Answer) Answer {
	s.t.Helper()
	if a.Status/100 != 2 {
		s.t.Fatal(a.Err())
	}
	return a
}

func (s *foreignStore) blob(content string) (url string) {
	a := s.must(Do("GET", s.master+"/dir/assign", ""))
	if url = "http://" + a.Field(s.t, "url") + "/" + a.Field(s.t, "fid"); content != "" {
		s.must(Do("PUT", url, content))
	}
	return url
}

func (s *foreignStore) signed(method, host, target, body string, headers ...string) Answer {
	head := request.Head{Method: method, Host: host}
	head.SetTarget(strings.TrimRight(target, "?&"))
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		head.Fields = append(head.Fields, request.Field{Name: name, Value: value})
	}
	signer := signature.Signer{AccessKey: "TESTER", Secret: "secret", Region: "us-east-1"}
	if _, err := signer.Sign(&head, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
		s.t.Fatal(err)
	}
	headers = nil
	for _, f := range head.Fields {
		headers = append(headers, f.Name+": "+f.Value)
	}
	return Do(method, "http://"+host+strings.TrimRight(target, "?&"), body, headers...)
}

// reading returns a request that reads a picture of 40 by 20 pixels. Its outcome has the size of the picture that arrives.
func reading(url string) func(string, ...string) (Answer, string) {
	return func(q string, h ...string) (Answer, string) {
		a := Do("GET", url+"?"+q, "", h...)
		size, _ := png.DecodeConfig(bytes.NewReader(a.Body))
		return a, fmt.Sprintf("%dx%d", size.Width, size.Height)
	}
}

func (s *foreignStore) seaweedRequests() []foreignRequest {
	var picture bytes.Buffer
	if err := png.Encode(&picture, image.NewGray(image.Rect(0, 0, 40, 20))); err != nil {
		s.t.Fatal(err)
	}
	for _, path := range []string{"/dir/a.png", "/dir/b.txt"} {
		s.must(Do("PUT", s.filer+path, picture.String()))
	}
	places := []string{"collection=a/b -> a/b", "replication=x -> status 40", "ttl=3x -> 3x", "dataCenter=none -> unknown data center",
		"rack=none -> unknown rack", "dataNode=none:1 -> unknown data node"}
	resized := []string{"width=10 -> 10x5", "height=4 -> 8x4", "mode=fill&width=6&height=6 -> 6x6", "Range: bytes=1-3 -> status 206"}
	const wrongMD5, tag = "Content-MD5: AAAAAAAAAAAAAAAAAAAAAA== -> status 400", "Seaweed-Name: tagged -> [tagged]"
	return []foreignRequest{{
		name: "assign, submit, grow",
		try: func(q string, h ...string) (Answer, string) {
			return Do("GET", s.master+"/dir/assign?"+q, "", h...), ""
		},
		obeyed:  slices.Concat([]string{`count=3 -> "count":3`}, places, []string{`pretty=y -> "count": 1`}),
		refused: []string{"disk=ssd", "preallocate=1", "memoryMapMaxSizeMb=1", "writableVolumeCount=2"},
		ignored: []string{"dataSize=100", "callback=f"},
	}, {
		name: "write a blob", untouched: "status 404",
		try: func(q string, h ...string) (Answer, string) {
			url := s.blob("")
			return Do("PUT", url+"?"+q, "text", h...), shown(Do("GET", url, ""))
		},
		obeyed:  []string{"ts=1000000000 -> Sep 2001", "ttl=3x -> 3x", "cm=true -> status 400", wrongMD5, tag},
		refused: []string{"type=replicate", "op=append", "offset=3"},
		ignored: []string{"fsync=true"},
	}, {
		name: "read a blob", try: reading(s.blob(picture.String())),
		obeyed:  append([]string{"dl=true -> attachment"}, resized...),
		refused: []string{"crop_x2=5", "crop_y2=5"},
		ignored: []string{"collection=other", "readDeleted=true", "proxied=true", "crop_x1=1", "crop_y1=1"},
	}, {
		name: "delete a blob", untouched: "status 200",
		try: func(q string, h ...string) (Answer, string) {
			url := s.blob("text")
			return Do("DELETE", url+"?"+q, "", h...), shown(Do("GET", url, ""))
		},
		refused: []string{"type=replicate", "ts=5"},
	}, {
		name: "write a file", untouched: "before",
		try: func(q string, h ...string) (Answer, string) {
			url := s.filer + s.fresh("/file")
			s.must(Do("PUT", url, "before"))
			return Do("PUT", url+"?"+q, "text", h...), shown(Do("GET", url, "")) + shown(Do("GET", url+"?metadata=true", ""))
		},
		obeyed: slices.Concat(places[:3], []string{"dataCenter=none -> status 400", "rack=none -> status 400", "dataNode=none:1 -> status 400",
			"maxMB=0 -> maxMB", `mode=600 -> "Mode":384`, "op=append -> beforetext", "offset=2 -> betext", wrongMD5, "Cache-Control: no-cache -> no-cache", tag}),
		refused: []string{"disk=ssd", "saveInside=true", "extract=true", "proxyChunkId=3,01637037d6", "X-Seaweedfs-Destination: /other"},
		ignored: []string{"fsync=true", "skipCheckParentDir=true"},
	}, {
		name: "copy a file", untouched: "before",
		try: func(q string, h ...string) (Answer, string) {
			url := s.filer + s.fresh("/file")
			s.must(Do("PUT", url, "before"))
			return Do("POST", url+"?cp.from=/dir/a.png&"+q, "", h...), shown(Do("GET", url, ""))
		},
		obeyed: []string{"overwrite=true -> PNG"}, refused: []string{"dataOnly=true"},
	}, {
		name: "read a file", try: reading(s.filer + "/dir/a.png"),
		obeyed: append([]string{"metadata=true -> FullPath", "dl=true -> attachment",
			"response-content-disposition=attachment%3B+filename=c.png -> [attachment; filename=c.png]"}, resized...),
		refused: []string{"proxyChunkId=3,01637037d6"},
		ignored: []string{"resolveManifest=true", "response-content-type=text/html", "response-content-encoding=gzip", "response-content-language=de",
			"response-cache-control=no-store", "response-expires=0"},
	}, {
		name: "list a directory",
		try:  func(q string, h ...string) (Answer, string) { return Do("GET", s.filer+"/dir/?"+q, "", h...), "" },
		obeyed: []string{`limit=1 -> "LastFileName":"a.png"`, `lastFileName=a.png -> "Files":[{"name":"b.txt"`, `namePattern=*.png -> "LastFileName":"a.png"`,
			`namePatternExclude=*.png&limit=1 -> "Files":[{"name":"b.txt"`},
	}, {
		name: "delete a directory", untouched: "status 200",
		try: func(q string, h ...string) (Answer, string) {
			url := s.filer + s.fresh("/dir")
			if s.must(Do("POST", url+"/", "")); strings.HasPrefix(q, "recursive") {
				s.must(Do("PUT", url+"/file", "text"))
			}
			a := Do("DELETE", url+"?"+q, "", h...)
			return a, fmt.Sprintf("%s: status %d", q, Do("GET", url+"/", "").Status)
		},
		obeyed:  []string{"recursive=true -> recursive=true: status 404", "tagging= -> status 200"},
		refused: []string{"skipChunkDeletion=true"}, ignored: []string{"ignoreRecursiveError=true"},
	}}
}

func (s *foreignStore) minioRequests() []foreignRequest {
	s.must(s.signed("PUT", s.s3, "/bucket/a.zip/b", "text", "X-Amz-Meta-Color: blue"))
	const source, when = "X-Minio-Source-", ": 2020-01-02T03:04:05Z"
	return []foreignRequest{{
		name: "write an object", untouched: "NoSuchKey",
		try: func(_ string, h ...string) (Answer, string) {
			key := s.fresh("/bucket/object")
			return s.signed("PUT", s.s3, key, "text", h...), shown(s.signed("GET", s.s3, key, ""))
		},
		refused: []string{"X-Amz-Meta-Snowball-Auto-Extract: true", "X-Minio-Fanout-List: {}", "X-Amz-Write-Offset-Bytes: 0", "X-Minio-Meta-Name: a",
			"X-Amz-Rdma-Token: a", source + "Mtime" + when, source + "Etag: abc", source + "Replication-Request: true", source + "Replication-Check: true"},
		ignored: []string{"X-Amz-Replication-Status: REPLICA", source + "Replication-Tagging-Timestamp" + when,
			source + "Replication-Retention-Timestamp" + when, source + "Replication-LegalHold-Timestamp" + when},
	}, {
		name: "read an object",
		try: func(q string, h ...string) (Answer, string) {
			return s.signed("GET", s.s3, "/bucket/a.zip/b?"+q, "", h...), ""
		},
		refused: []string{"X-Minio-Extract: true", "lambdaArn=arn"},
		ignored: []string{source + "Proxy-Request: true", "X-Minio-Check-Replication-Ready: true"},
	}, {
		name: "list objects",
		try: func(q string, h ...string) (Answer, string) {
			return s.signed("GET", s.s3, "/bucket?prefix=a.zip/&"+q, "", h...), ""
		},
		obeyed:  []string{"metadata=true -> <X-Amz-Meta-Color>blue</X-Amz-Meta-Color>"},
		refused: []string{"X-Minio-Extract: true", "events=s3"}, ignored: []string{"unsorted=true"},
	}, {
		name: "delete a prefix", untouched: "status 200",
		try: func(_ string, h ...string) (Answer, string) {
			key := s.fresh("/bucket/prefix")
			s.must(s.signed("PUT", s.s3, key, "text"))
			s.must(s.signed("PUT", s.s3, key+"/below", "text"))
			return s.signed("DELETE", s.s3, key, "", h...), shown(s.signed("GET", s.s3, key, ""))
		},
		refused: []string{"X-Minio-Force-Delete: true", source + "DeleteMarker: true"},
	}}
}

// TestForeignRequests sends each parameter and header that the manual lists, and checks that it is treated as the manual says.
func TestForeignRequests(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../../docs/reference/compatibility.md")
	if err != nil {
		t.Fatal(err)
	}
	s := startForeignStore(t)
	var allRefused []string
	for _, r := range append(s.seaweedRequests(), s.minioRequests()...) {
		if !strings.Contains(string(manual), r.row()) {
			t.Errorf("the manual lacks the row\n%s", r.row())
		}
		r.check(t)
		allRefused = append(allRefused, r.refused...)
	}
	for _, p := range unserved.Parameters {
		if !slices.ContainsFunc(allRefused, func(entry string) bool { return strings.HasPrefix(entry, p.Name) }) {
			t.Errorf("%s is refused, and in no row", p.Name)
		}
	}
}

// row returns the line of the manual.
func (r *foreignRequest) row() string {
	row := "| " + r.name + " |"
	for _, entries := range [][]string{r.obeyed, r.refused, r.ignored} {
		for _, entry := range entries {
			row += " `" + entryName(entry) + "`,"
		}
		row = strings.TrimSuffix(row, ",") + " |"
	}
	return row
}

func (r *foreignRequest) check(t *testing.T) {
	usualStatus, usual := r.with("")
	for _, entry := range r.obeyed {
		entry, effect, _ := strings.Cut(entry, " -> ")
		if _, outcome := r.with(entry); !strings.Contains(outcome, effect) || strings.Contains(usual, effect) {
			t.Errorf("%s with %s: want %q only in the first of\n%q\n%q", r.name, entry, effect, outcome, usual)
		}
	}
	for _, entry := range r.refused {
		status, outcome := r.with(entry)
		answer, after, _ := strings.Cut(outcome, " then ")
		named := strings.Contains(strings.ToLower(answer), strings.ToLower(strings.TrimSuffix(entryName(entry), "Name")))
		if status != 400 && status != 501 || !named || !strings.Contains(after, r.untouched) {
			t.Errorf("%s with %s is not refused by name: %q", r.name, entry, outcome)
		}
	}
	for _, entry := range r.ignored {
		if status, outcome := r.with(entry); status != usualStatus || status/100 != 2 {
			t.Errorf("%s with %s is not ignored: %q", r.name, entry, outcome)
		}
	}
}

func TestS3AtThePortOfTheFiler(t *testing.T) {
	t.Parallel()
	s := startForeignStore(t)
	_, port, _ := net.SplitHostPort(s.s3)
	for _, a := range []Answer{
		s.signed("PUT", strings.TrimPrefix(s.filer, "http://"), "/bucket/key", "text", "Expect: 100-continue"),
		Do("PUT", s.filer+"/bucket/key?X-Amz-Signature=abc", "text"),
		Do("PUT", s.filer+"/bucket/key", "text", "Authorization: AWS TESTER:abc"),
	} {
		if a.Status != 400 || !strings.Contains(string(a.Body), "<Code>InvalidRequest</Code>") || !strings.Contains(string(a.Body), "on port "+port+".") {
			t.Error(a.Err())
		}
	}
	if err := Do("GET", s.filer+"/bucket/key", "").Want(404); err != nil {
		t.Error(err)
	}
}

func TestMcFindsAndPurges(t *testing.T) {
	t.Parallel()
	script, err := filepath.Abs(filepath.Join("testdata", "s3", "mc_extensions.sh"))
	if err != nil {
		t.Fatal(err)
	}
	runS3Client(t, script, startReadyS3(t), "PATH="+filepath.Dir(miniotest.Program(t, "mc"))+":/usr/bin:/bin", "MC_UPDATE=off")
}

// TestReadsStayInTheDataCenter has a copy in each of two data centers, and a filer in one of them.
func TestReadsStayInTheDataCenter(t *testing.T) {
	t.Parallel()
	c := New(t)
	master := c.StartMaster("-defaultReplication=100")
	c.StartVolume("-dataCenter=dc1")
	near := c.StartVolume("-dataCenter=dc2")
	c.WaitWritable()
	filer, s := c.StartFiler("-dataCenter=dc2"), &foreignStore{t: t}
	s.must(Do("GET", master.URL("/vol/grow?replication=000&count=1&dataCenter=dc1"), ""))
	s.must(Do("GET", master.URL("/vol/grow?replication=000&count=1&dataCenter=dc2"), ""))
	for i := range 6 {
		for _, replication := range []string{"100", "000"} {
			url := filer.URL(fmt.Sprint("/", replication, "-", i))
			s.must(Do("PUT", url+"?replication="+replication, "text"))
			s.must(Do("GET", url, ""))
			if a := s.must(Do("GET", master.URL("/dir/assign?nearDataCenter=dc2&replication=000"), "")); a.Field(t, "url") != near.Addr {
				t.Errorf("a client in dc2 gets %s", a.Body)
			}
		}
	}
	const reads = `weed_volume_requests_total{class="2xx",operation="get"} `
	if metrics := string(s.must(Do("GET", near.URL("/metrics"), "")).Body); !strings.Contains(metrics, reads+"12\n") {
		t.Errorf("dc2 has not served all 12 reads:\n%s", metrics)
	}
	near.Kill()
	s.must(Do("GET", filer.URL("/100-0"), ""))
}

// A proxy without -readTokens must not open the blobs of a server that has the flag.
func TestProxyLendsNoSecret(t *testing.T) {
	t.Parallel()
	file, own := filepath.Join(t.TempDir(), "secret"), secret.New()
	if err := secret.Write(file, own); err != nil {
		t.Fatal(err)
	}
	c, with := New(t), "-secretFile="+file
	master := c.StartMaster(with, "-readTokens")
	c.StartVolume(with, "-readTokens")
	cluster, err := client.New(client.Config{Masters: []string{master.Addr}, Trust: trust.New(own, trust.Required)})
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var a client.Assignment
	WaitFor(t, "a blob is stored", func() (err error) {
		if a, err = cluster.Assign(t.Context(), client.AssignOptions{}); err == nil {
			_, err = cluster.Upload(t.Context(), a.FID, &client.Blob{Data: []byte("text")})
		}
		return err
	})
	id, _ := blob.ParseFileID(a.FID)
	token := "Authorization: Bearer " + trust.New(own, trust.Required).Sign(trust.Read, id, 1, trust.Life)
	for _, checks := range []string{"-readTokens=false", "-readTokens"} {
		url := c.StartVolume(with, checks, "-readMode=proxy").URL("/" + a.FID)
		if err := errors.Join(Do("GET", url, "").Want(401), Do("GET", url, "", token).Want(200)); err != nil {
			t.Errorf("%s: %v", checks, err)
		}
	}
}
