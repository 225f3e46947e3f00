//go:build integration

package testcluster_test

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path/filepath"
	"strings"

	"weed/internal/erasure/stripe"
	"weed/internal/test/testcluster"
)

// specimen is an object of one kind or size.
type specimen struct {
	target, content string
	headers         []string // of a read
	borders         []int    // offsets at which fragments begin
}

// putSpecimens writes objects around every boundary of a scheme with k pieces, and with each feature that changes what is stored.
func (s *stripedStore) putSpecimens(k int) (all []specimen) {
	s.t.Helper()
	testcluster.WaitFor(s.t, "the large objects are stripes", func() (err error) { // a column that stalls on a busy machine causes copies
		all, err = s.trySpecimens(k)
		return err
	})
	return all
}

func (s *stripedStore) trySpecimens(k int) (all []specimen, _ error) {
	s.t.Helper()
	least, text := k*stripe.MinPieceBytes, base64.StdEncoding.EncodeToString
	var rowKeys []string
	put := func(key string, size int, headers ...string) testcluster.Answer {
		all, rowKeys = append(all, specimen{target: "/" + key, content: noiseFor(key, size)}), append(rowKeys, key)
		return s.await(http.MethodPut, "/"+key, noiseFor(key, size), headers...)
	}
	for _, size := range []int{0, least - 1, least, least + 1, least + k - 1, 1 << 20, 1<<20 + 1, stripe.MaxBytes, stripe.MaxBytes + 1, stripe.MaxBytes + least} {
		put(fmt.Sprint("size", size), size)
	}
	put("encrypted", 2<<20+1, withSSE)
	own := []byte(noiseFor("key", 32))
	ownSum, sum := md5.Sum(own), sha256.Sum256([]byte(noiseFor("summed", stripeBytes)))
	const customer = "x-amz-server-side-encryption-customer-"
	withKey := []string{"X-Forwarded-Proto: https", customer + "algorithm: AES256", customer + "key: " + text(own), customer + "key-MD5: " + text(ownSum[:])}
	put("customer", stripeBytes, withKey...)
	all[len(all)-1].headers = withKey
	put("summed", stripeBytes, "x-amz-checksum-sha256: "+text(sum[:]))
	wantAnswer(s.t, s3Do(s.m.s3, http.MethodPut, objectBucket+"/summed", noiseFor("other", stripeBytes), "x-amz-checksum-sha256: "+text(sum[:])), http.StatusBadRequest, "")

	for key, headers := range map[string][]string{"/parts": nil, "/encrypted-parts": {withSSE}} {
		var begun struct {
			ID string `xml:"UploadId"`
		}
		s.must(xml.Unmarshal(s.await(http.MethodPost, key+"?uploads", "", headers...).Body, &begun))
		parts, list := []string{noiseFor(key, firstPart+1), noiseFor(key, 5000)}, ""
		for i, part := range parts {
			etag := s.await(http.MethodPut, fmt.Sprintf("%s?partNumber=%d&uploadId=%s", key, i+1, begun.ID), part).Header.Get("ETag")
			list += fmt.Sprintf("<Part><PartNumber>%d</PartNumber><ETag>%s</ETag></Part>", i+1, etag)
		}
		s.await(http.MethodPost, key+"?uploadId="+begun.ID, "<CompleteMultipartUpload>"+list+"</CompleteMultipartUpload>")
		all, rowKeys = append(all, specimen{target: key, content: strings.Join(parts, "")}), append(rowKeys, begun.ID)
	}

	// With suspended versioning, later deletes remove their objects again.
	const versioning = "<VersioningConfiguration><Status>%s</Status></VersioningConfiguration>"
	s.await(http.MethodPut, "?versioning", fmt.Sprintf(versioning, "Enabled"))
	old := put("versions", stripeBytes+1).Header.Get("X-Amz-Version-Id")
	all[len(all)-1].target += "?versionId=" + old
	put("versions", stripeBytes)
	s.await(http.MethodPut, "/versions?tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>")
	s.await(http.MethodPut, "?versioning", fmt.Sprintf(versioning, "Suspended"))

	rows := s.rows()
	for i := range all {
		o, chunks, at := &all[i], rows[rowKeys[i]], 0
		if isStriped(chunks) != (len(o.content) >= least) {
			return nil, fmt.Errorf("%s has the chunks %+v", o.target, chunks)
		}
		for _, c := range chunks {
			if at += int(c.Size); c.Size > 0 && at < len(o.content) {
				o.borders = append(o.borders, at)
			}
		}
	}
	return all, nil
}

// wantSpecimens reads each object as a whole, and across the borders of its fragments.
func (s *stripedStore) wantSpecimens(all []specimen) {
	s.t.Helper()
	for _, o := range all {
		if a := s.await(http.MethodGet, o.target, "", o.headers...); string(a.Body) != o.content {
			s.t.Errorf("%s has %d other bytes", o.target, len(a.Body))
		}
		for _, at := range o.borders {
			from, to := at-s.random.IntN(3), min(at+s.random.IntN(3), len(o.content)-1)
			if a := s.await(http.MethodGet, o.target, "", append(o.headers, fmt.Sprintf("Range: bytes=%d-%d", from, to))...); string(a.Body) != o.content[from:to+1] {
				s.t.Errorf("%s has %.20q from %d to %d", o.target, a.Body, from, to)
			}
		}
	}
}

// wantAtEveryDoor reads an object of putStriped in all other ways.
func (s *stripedStore) wantAtEveryDoor(key, websitePort string) {
	s.t.Helper()
	path, bucket := "/buckets"+objectBucket+"/"+key, objectBucket[1:]
	s.awaitShell(s.m, "s3.bucket.website -publish "+bucket, "is a website")
	s.await(http.MethodPut, "/copy", "", "x-amz-copy-source: "+objectBucket+"/"+key)
	for door, read := range map[string]func() string{
		"a copy": func() string { return string(s.await(http.MethodGet, "/copy", "").Body) },
		"the filer": func() string {
			return string(testcluster.Do(http.MethodGet, "http://"+s.m.filerAt+path, "", s3Login).Body)
		},
		"the console": func() string {
			console, form := "http://"+s.m.at.Addr+"/ui/", url.Values{"key": {s3Key.AccessKey}, "secret": {s3Key.Secret}}
			login := testcluster.Do(http.MethodPost, console+"login", form.Encode(), "Content-Type: application/x-www-form-urlencoded")
			cookie, _, _ := strings.Cut(login.Header.Get("Set-Cookie"), ";")
			return string(testcluster.Do(http.MethodGet, console+"data?bucket="+bucket+"&key="+key, "", "Cookie: "+cookie).Body)
		},
		"the website": func() string {
			r, _ := http.NewRequestWithContext(s.t.Context(), http.MethodGet, "http://127.0.0.1:"+websitePort+"/"+key, nil)
			r.Host, r.Close = bucket+".localhost", true
			response, err := http.DefaultTransport.RoundTrip(r)
			s.must(err)
			defer response.Body.Close()
			body, _ := io.ReadAll(response.Body)
			return string(body)
		},
	} {
		testcluster.WaitFor(s.t, door+" has the object", func() error {
			if got := read(); len(got) < stripeBytes {
				return fmt.Errorf("%.300q", got)
			} else if got != noiseFor(key, stripeBytes) {
				s.t.Errorf("%s has %d other bytes", door, len(got))
			}
			return nil
		})
	}
}

// wantMirrored mirrors the bucket to a new site of a release that knows no stripes, and compares all contents.
func (s *stripedStore) wantMirrored() {
	s.t.Helper()
	site, key := newDiskMachines(s.t, 1), filepath.Join(s.t.TempDir(), "key")
	mirror := site.all[0]
	mirror.at.Wrap = released(s.t, "0.6.0")
	site.alone(mirror, "-secretFile="+site.secret, "-s3.config="+site.identities)
	site.awaitShell(mirror, fmt.Sprintf("site.key -all -endpoint=http://%s -o=%s a", s.m.s3, key), "Issued")
	s.awaitShell(s.m, fmt.Sprintf("site.add -endpoint=http://%s -credentials=%s b", mirror.s3, key), "Linked")
	s.awaitShell(s.m, "site.mirror -to=b "+objectBucket[1:], "is mirrored")
	s.awaitShell(s.m, "site.status", "following")
	s.awaitShell(s.m, "site.verify -deep", " 0 on their way")
}
