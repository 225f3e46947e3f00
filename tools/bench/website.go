package main

import (
	"errors"
	"fmt"
	"net/http"
	"path/filepath"

	"weed/s3/xmlbody"
)

// websitePage compares the CPU for a page of a website with the CPU for an anonymous S3 GET of the same object. The two take turns.
func websitePage(b *bench) error {
	site, err := freeAddr()
	if err != nil {
		return err
	}
	g, err := b.startS3(filepath.Join(b.dir, "website"), "-s3.website.port="+port(site))
	if err != nil {
		return err
	}
	defer g.stop()
	c := newS3Client(g, 1)
	policy := `{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::` + s3Bucket + `/*"}]}`
	err = errors.Join(c.put("index.html", make([]byte, 1024)), c.do(http.MethodPut, "?policy", newS3Body([]byte(policy)), skip),
		c.do(http.MethodPut, "?website", newS3Body((&xmlbody.Website{Index: "index.html", Error: "404.html"}).AppendXML(nil)), skip))
	if err != nil {
		return err
	}
	var objects, pages, ratios []float64
	for range b.rounds {
		object, err1 := b.cost(g.addr, fmt.Sprintf("wrk.path = %q", "/"+s3Bucket+"/index.html"), 16, g.process)
		page, err2 := b.cost(site, fmt.Sprintf(`wrk.headers["Host"] = %q`, s3Bucket+".localhost"), 16, g.process)
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		objects, pages, ratios = append(objects, object[0]), append(pages, page[0]), append(ratios, page[0]/object[0])
	}
	b.note("CPU per anonymous S3 GET of 1 KiB", median(objects), "µs")
	b.note("CPU per page of 1 KiB of a website", median(pages), "µs")
	b.atMost("CPU of that page, against that GET", median(ratios), 1.1, "×")
	return nil
}
