package filer

import (
	"strings"
	"testing"
)

func TestTTLOfZeroMeansNoExpiry(t *testing.T) {
	x := start(t)
	x.want(200, "POST", "/.weed/conf", `{"version":0,"rules":[{"prefix":"/brief/","ttl":"1h"}]}`)
	x.want(201, "PUT", "/draft?ttl=1h", "text")
	x.want(204, "POST", "/kept?cp.from=/draft&ttl=0", "")
	x.want(204, "POST", "/brief/kept?cp.from=/draft&ttl=0", "")
	x.want(201, "PUT", "/brief/written?ttl=0", "text")
	x.want(201, "PUT", "/brief/ruled?ttl=", "text")
	x.want(204, "POST", "/inherited?cp.from=/draft", "")
	x.want(201, "PUT", "/inherited?op=append&ttl=0", "more")
	volumeOf := func(path string) string { return strings.Split(x.entry(path).Chunks[0].FID, ",")[0] }
	for path, expires := range map[string]bool{"/kept": false, "/brief/kept": false, "/brief/written": false, "/brief/ruled": true, "/inherited": true} {
		if e := x.entry(path); (e.TTLSec != 0) != expires || (volumeOf(path) == volumeOf("/draft")) != expires {
			t.Errorf("%s: %+v", path, e)
		}
	}
}

func TestMoveChangesNoTTL(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/dir/draft?ttl=1h", "text")
	for _, query := range []string{"/dir/draft&ttl=1d", "/dir/draft&ttl=0", "/dir/draft&ttl=3x", "/dir&ttl=0", "/dir/draft&replication=001",
		"/dir/draft&collection=other", "/dir/draft&mode=600", "/dir&replication=000"} {
		x.want(400, "POST", "/moved?mv.from="+query, "")
	}
	x.want(204, "POST", "/moved?mv.from=/dir/draft&ttl=60m", "")
}

func TestMoveTakesWhatChangesNothing(t *testing.T) {
	x := start(t)
	const own = "collection=logs&replication=000&mode=640"
	x.want(201, "PUT", "/a?"+own, "first")
	x.want(204, "POST", "/b?mv.from=/a&overwrite=false&"+own, "")
	x.want(201, "PUT", "/a", "second")
	x.want(409, "POST", "/b?mv.from=/a&overwrite=false", "")
	x.want(412, "POST", "/c?mv.from=/a&overwrite=false", "", "If-Match", "*")
	x.want(204, "POST", "/c?mv.from=/a&replication=000", "") // the masters' default
	if got := x.want(200, "GET", "/b", "").body; got != "first" {
		t.Errorf("the target has %q", got)
	}
}

func TestFormForADirectoryWithoutItsSlash(t *testing.T) {
	x := start(t)
	x.want(201, "POST", "/dir/", "")
	body, kind := form("a.txt", "text")
	x.want(201, "POST", "/dir", body, "Content-Type", kind)
	if got := x.want(200, "GET", "/dir/a.txt", "").body; got != "text" {
		t.Errorf("%q", got)
	}
	x.want(412, "POST", "/dir", body, "Content-Type", kind, "If-None-Match", "*")
	x.want(409, "PUT", "/dir", "no form")
}

func TestS3FormIsNotStored(t *testing.T) {
	x := start(t)
	upload := func(field, content string) string {
		return "--b\r\nContent-Disposition: form-data; name=\"" + field + "\"\r\n\r\n00\r\n" +
			"--b\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.txt\"\r\n\r\n" + content + "\r\n--b--\r\n"
	}
	const kind = "multipart/form-data; boundary=b"
	for _, content := range []string{"small", strings.Repeat("large", 20000)} {
		if got := x.do("POST", "/photos", strings.NewReader(upload("x-amz-signature", content)), "Content-Type", kind); !strings.Contains(got.body, "port 8333") {
			t.Errorf("%+v", got)
		}
	}
	x.want(404, "GET", "/photos", "")
	x.want(201, "POST", "/photos", upload("signature", `name="x-amz-signature"`), "Content-Type", kind)
}

func TestLinkDoesNotShowAnAttachment(t *testing.T) {
	x := start(t)
	x.want(201, "PUT", "/page.html", "<p>", "Content-Disposition", "attachment")
	if got := x.want(200, "GET", "/page.html?response-content-disposition=inline", "").header.Get("Content-Disposition"); got != "attachment" {
		t.Errorf("%q", got)
	}
}
