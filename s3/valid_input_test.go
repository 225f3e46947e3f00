package s3

import (
	"net/http"
	"regexp"
	"testing"
	"time"
)

func TestConditionsOnTheSignature(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/a", "1").want(http.StatusOK, "")
	link := g.link("GET", "/bkt/a")
	g.mu.Lock()
	g.now = g.now.Add(20 * time.Second)
	g.mu.Unlock()
	for condition, want := range map[string]struct{ header, link int }{
		`{"NumericGreaterThan": {"s3:signatureAge": 10000}}`:               {200, 403},
		`{"NumericGreaterThan": {"s3:signatureAge": 30000}}`:               {200, 200},
		`{"StringEquals": {"s3:authType": "REST-HEADER"}}`:                 {403, 200},
		`{"StringEquals": {"s3:authType": "REST-QUERY-STRING"}}`:           {200, 403},
		`{"StringNotEquals": {"s3:signatureversion": "AWS4-HMAC-SHA256"}}`: {200, 200},
		`{"Null": {"s3:TlsVersion": true}}`:                                {403, 403},
	} {
		g.setPolicy(`Deny s3:GetObject bkt/* , "Condition": ` + condition)
		if header, link := g.as(rootKey, "GET", "/bkt/a", "").status, g.send(link, "").status; header != want.header || link != want.link {
			t.Errorf("%s: %d with a header and %d with a link, want %v", condition, header, link, want)
		}
	}
}

func TestVariantsOfCompleteMultipartUpload(t *testing.T) {
	g := start(t, Config{})
	for root, more := range map[string]string{
		"CompleteMultipartUpload":  "<Size>4</Size><LastModified>2030-01-01T00:00:00.000Z</LastModified>",
		"CompletedMultipartUpload": "",
	} {
		key := "/bkt/" + root
		upload := key + "?uploadId=" + regexp.MustCompile(`<UploadId>(.*)</UploadId>`).FindStringSubmatch(g.as(rootKey, "POST", key+"?uploads", "").body)[1]
		etag := g.as(rootKey, "PUT", upload+"&partNumber=1", "part").header.Get("ETag")
		g.as(rootKey, "POST", upload, "<"+root+"><Part><PartNumber>1</PartNumber><ETag>"+etag+"</ETag>"+more+"</Part></"+root+">").want(http.StatusOK, "")
		g.holds(key, "part")
	}
}
