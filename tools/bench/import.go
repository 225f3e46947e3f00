package main

import (
	"bytes"
	"crypto/rand"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// importTransfers is how many objects the import and rclone copy at once.
const importTransfers = "16"

// importFromMinIO compares `weed import` with `rclone sync`, and measures a run without changes and the memory of a large run.
func importFromMinIO(b *bench) error {
	for _, program := range []string{b.minio, "rclone"} {
		if _, err := exec.LookPath(program); err != nil {
			fmt.Printf("  not compared: %s is missing\n", program)
			return importMany(b)
		}
	}
	for _, size := range []struct {
		name         string
		bytes, count int
	}{{"4 KiB", 4 << 10, 3000}, {"16 MiB", 16 << 20, 32}} {
		old, err := b.startMinIO("data")
		if err != nil {
			return err
		}
		content := make([]byte, size.bytes)
		_, _ = rand.Read(content) // it never fails
		c, body := newS3Client(old, 8), newS3Body(content)
		err = errors.Join(c.do(http.MethodPut, "?versioning", newS3Body([]byte("<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")), skip),
			c.each(size.count, func(i int) error { return c.do(http.MethodPut, fmt.Sprintf("/%08d", i), body, skip) }))
		var rates, ratios, repeats []float64
		for round := 0; round < b.rounds && err == nil; round++ {
			var times importTimes
			times, err = importRound(b, old)
			rates, ratios = append(rates, float64(size.count)/times.first.Seconds()), append(ratios, times.first.Seconds()/times.rclone.Seconds())
			repeats = append(repeats, times.second.Seconds()/times.listing.Seconds())
		}
		if old.stop(); err != nil {
			return err
		}
		b.note("imported objects of "+size.name, median(rates), "/s")
		if b.atMost("their time against that of rclone sync", median(ratios), 1, "×"); size.count > 1000 {
			b.atMost("a run without changes against a listing of the versions", median(repeats), 2, "×")
		}
	}
	return importMany(b)
}

type importTimes struct{ first, second, listing, rclone time.Duration }

// importRound copies the source's bucket into a new server, once with each tool.
func importRound(b *bench, old *gateway) (t importTimes, err error) {
	m, err := startImportTarget(b)
	if err != nil {
		return t, err
	}
	defer func() { m.stop(); err = errors.Join(err, os.RemoveAll(m.dir)) }()
	timed := func(into *time.Duration, work func() error) {
		if began := time.Now(); err == nil {
			err = work()
			*into = time.Since(began)
		}
	}
	timed(&t.first, func() error { _, err := runImport(b, m, "http://"+old.addr); return err })
	timed(&t.second, func() error { _, err := runImport(b, m, "http://"+old.addr); return err })
	timed(&t.listing, func() error { return listVersions(newS3Client(old, 1)) })
	remote := func(addr, bucket string) string {
		return fmt.Sprintf(":s3,provider=Other,endpoint='http://%s',access_key_id=%s,secret_access_key=%s,region=%s:%s", addr, s3Key.AccessKey, s3Key.Secret, s3Key.Region, bucket)
	}
	timed(&t.rclone, func() error {
		_, err := runTool(b, "rclone", "sync", "--config=", "--metadata", "--transfers="+importTransfers, remote(old.addr, s3Bucket), remote(m.addr, "by-rclone"))
		return err
	})
	return t, err
}

// startImportTarget starts a server without a bucket.
func startImportTarget(b *bench) (*machine, error) {
	dir, err := os.MkdirTemp(b.dir, "import-")
	if err != nil {
		return nil, err
	}
	m, err := newMachine(dir)
	if err == nil {
		err = b.startMachine(m, "-s3.buckets=")
	}
	if err != nil {
		return nil, err
	}
	return m, b.wait(func() error { _, err := runTool(b, b.weed, "health", "http://"+m.addr); return err })
}

func runImport(b *bench, into *machine, source string) (*os.ProcessState, error) {
	return runTool(b, b.weed, "import", "-from="+source, "-master="+into.master, "-secretFile="+filepath.Join(into.dir, "cluster.secret"),
		"-transfers="+importTransfers, "-skipUsers")
}

func runTool(b *bench, name string, args ...string) (*os.ProcessState, error) {
	cmd := exec.CommandContext(b.ctx, name, args...)
	cmd.Env = []string{"HOME=" + b.dir, "AWS_ACCESS_KEY_ID=" + s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3Key.Secret}
	if out, err := cmd.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("%s: %w: %s", name, err, out)
	}
	return cmd.ProcessState, nil
}

func listVersions(c *s3Client) error {
	for query := "?versions"; query != ""; {
		var page struct {
			Key     string `xml:"NextKeyMarker"`
			Version string `xml:"NextVersionIdMarker"`
		}
		if err := c.do(http.MethodGet, query, newS3Body(nil), func(_ http.Header, body io.Reader) error { return xml.NewDecoder(body).Decode(&page) }); err != nil {
			return err
		}
		if query = ""; page.Key != "" {
			query = "?versions&key-marker=" + url.QueryEscape(page.Key) + "&version-id-marker=" + page.Version
		}
	}
	return nil
}

// importMany measures the time and the memory of the import. Its source makes up -entries versions, because MinIO would need hours to store a million.
func importMany(b *bench) error {
	source := httptest.NewServer(madeUpVersions(b.entries))
	defer source.Close()
	m, err := startImportTarget(b)
	if err != nil {
		return err
	}
	for _, run := range []string{"the first run", "a run without changes"} {
		began := time.Now()
		state, err := runImport(b, m, source.URL)
		if err != nil {
			return err
		}
		b.note(fmt.Sprintf("time of %s with %d versions", run, b.entries), time.Since(began).Seconds(), "s")
		b.note(fmt.Sprintf("CPU time of %s with %d versions", run, b.entries), (state.UserTime() + state.SystemTime()).Seconds(), "s")
		usage, _ := state.SysUsage().(*syscall.Rusage)
		b.atMost(fmt.Sprintf("peak memory of %s with %d versions", run, b.entries), float64(usage.Maxrss)/1024, 256, "MB")
	}
	return nil
}

// madeUpVersions serves a bucket whose keys have four versions each, all with the content "x".
type madeUpVersions int

func (count madeUpVersions) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	const etag, page = `"9dd4e461268c8034f5c8564e155c67a6"`, 1000
	switch query := r.URL.Query(); {
	case r.URL.Path == "/":
		fmt.Fprintf(w, "<ListAllMyBucketsResult><Buckets><Bucket><Name>%s</Name></Bucket></Buckets></ListAllMyBucketsResult>", s3Bucket)
	case query.Has("versionId"):
		w.Header().Set("ETag", etag)
		http.ServeContent(w, r, "", time.Time{}, strings.NewReader("x"))
	case query.Has("versioning"):
		fmt.Fprint(w, "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	case query.Has("versions"):
		from, _ := strconv.Atoi(query.Get("key-marker"))
		var entries bytes.Buffer
		for i := from; i < min(from+page, int(count)); i++ {
			fmt.Fprintf(&entries, "<Version><Key>photos/%09d.jpg</Key><VersionId>%036d</VersionId><LastModified>2025-01-01T00:00:00Z</LastModified>"+
				"<ETag>%s</ETag><Size>1</Size></Version>", i/4, i, etag)
		}
		fmt.Fprintf(w, "<ListVersionsResult>%s<IsTruncated>%v</IsTruncated><NextKeyMarker>%d</NextKeyMarker></ListVersionsResult>", &entries, from+page < int(count), from+page)
	case query.Has("list-type"):
		fmt.Fprint(w, "<ListBucketResult/>")
	default:
		w.WriteHeader(http.StatusNotImplemented)
	}
}
