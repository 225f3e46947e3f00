//go:build integration

package testcluster_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"weed/internal/test/testcluster"
)

// The file of the form is small, or so large that the master splits it into chunks.
func TestSubmittedFormAndItsReplacement(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	m := c.StartMaster()
	v := c.StartVolume()
	c.WaitWritable()
	want := func(a testcluster.Answer, status int) testcluster.Answer {
		t.Helper()
		if err := a.Want(status); err != nil {
			t.Fatal(err)
		}
		return a
	}
	var fid string
	for _, size := range []int{10, 65 << 20} {
		content := strings.Repeat("x", size)
		form := "--b\r\nContent-Disposition: form-data; name=\"title\"\r\n\r\ntext\r\n" +
			"--b\r\nContent-Disposition: form-data; name=file[]; filename=my picture.jpg\r\n\r\n" + content + "\r\n--b--\r\n"
		stored := testcluster.Do(http.MethodPost, m.URL("/submit"), form, "Content-Type: multipart/form-data; boundary=b")
		fid = want(stored, http.StatusCreated).Field(t, "fid")
		if got := want(testcluster.Do(http.MethodGet, v.URL("/"+fid), ""), http.StatusOK); string(got.Body) != content {
			t.Fatalf("%d bytes are stored, want %d", len(got.Body), size)
		}
	}

	var manifest struct{ Chunks []struct{ FID string } }
	listed := want(testcluster.Do(http.MethodGet, v.URL("/"+fid+"?cm=false"), ""), http.StatusOK)
	if err := json.Unmarshal(listed.Body, &manifest); err != nil || len(manifest.Chunks) == 0 {
		t.Fatalf("%.100q: %v", listed.Body, err)
	}
	want(testcluster.Do(http.MethodPut, v.URL("/"+fid), "small"), http.StatusCreated)
	for _, chunk := range manifest.Chunks {
		want(testcluster.Do(http.MethodHead, v.URL("/"+chunk.FID), ""), http.StatusNotFound)
	}
}
