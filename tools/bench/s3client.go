package main

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/xml"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"weed/s3/request"
)

// s3Client signs requests as current SDKs do over plain HTTP: with the hash of the body.
type s3Client struct {
	addr, bucket string
	scheme       string // with its ://
	http         *http.Client
	connections  int
}

func newS3Client(g *gateway, connections int) *s3Client {
	c := &s3Client{addr: g.addr, bucket: s3Bucket, scheme: g.scheme, http: uploader(connections), connections: connections}
	return c
}

// An s3Body is sent again and again, and hashed once.
type s3Body struct {
	bytes []byte
	hash  string
}

func newS3Body(content []byte) s3Body {
	sum := sha256.Sum256(content)
	return s3Body{content, hex.EncodeToString(sum[:])}
}

// do sends a request for /bucket/target and passes the answer on to read. Fields are names and values.
func (c *s3Client) do(method, target string, body s3Body, read func(http.Header, io.Reader) error, fields ...string) error {
	h := request.Head{Method: method, Host: c.addr}
	h.SetTarget("/" + c.bucket + target)
	for i := 0; i < len(fields); i += 2 {
		h.Fields = append(h.Fields, request.Field{Name: fields[i], Value: fields[i+1]})
	}
	if _, err := s3Key.Sign(&h, body.hash, time.Now()); err != nil {
		return err
	}
	req, err := http.NewRequest(method, c.scheme+c.addr+"/"+c.bucket+target, bytes.NewReader(body.bytes)) //nolint:noctx // ends with the run
	if err != nil {
		return err
	}
	for _, f := range h.Fields {
		req.Header.Set(f.Name, f.Value)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
		return fmt.Errorf("%s %s: %s: %s", method, target, resp.Status, text)
	}
	return read(resp.Header, resp.Body)
}

// skip reads an answer that nobody needs.
func skip(_ http.Header, body io.Reader) error {
	_, err := io.Copy(io.Discard, body)
	return err
}

// tag reads the ETag of an answer.
func tag(into *string) func(http.Header, io.Reader) error {
	return func(h http.Header, body io.Reader) error {
		*into = h.Get("ETag")
		return skip(h, body)
	}
}

// document reads an answer in XML.
func document(into any) func(http.Header, io.Reader) error {
	return func(_ http.Header, body io.Reader) error { return xml.NewDecoder(body).Decode(into) }
}

func (c *s3Client) put(key string, content []byte) error {
	return c.do(http.MethodPut, "/"+key, newS3Body(content), skip)
}

// each calls step for 0 to count-1, over all connections at once.
func (c *s3Client) each(count int, step func(i int) error) error {
	var next atomic.Int64
	return parallel(c.connections, func(*http.Client) (bool, error) {
		i := int(next.Add(1)) - 1
		if i >= count {
			return false, nil
		}
		return true, step(i)
	})
}

// fill puts count objects of 1 KiB, under the names that linkScript has.
func (c *s3Client) fill(prefix string, count int) error {
	body := newS3Body(bytes.Repeat([]byte{1, 2, 3, 4}, 256))
	return c.each(count, func(i int) error {
		return c.do(http.MethodPut, fmt.Sprintf("/%s%08d", prefix, i), body, skip)
	})
}

// upload puts an object in parts, with a checksum of each, as the aws cli does.
func (c *s3Client) upload(key string, part s3Body, crc32 string, parts int) error {
	var begun struct {
		UploadID string `xml:"UploadId"`
	}
	if err := c.do(http.MethodPost, "/"+key+"?uploads=", newS3Body(nil), document(&begun), "x-amz-checksum-algorithm", "CRC32"); err != nil {
		return err
	}
	tags := make([]string, parts)
	err := c.each(parts, func(i int) error {
		return c.do(http.MethodPut, fmt.Sprintf("/%s?partNumber=%d&uploadId=%s", key, i+1, begun.UploadID), part, tag(&tags[i]), "x-amz-checksum-crc32", crc32)
	})
	if err != nil {
		return err
	}
	var list strings.Builder
	for i, tag := range tags {
		fmt.Fprintf(&list, "<Part><PartNumber>%d</PartNumber><ETag>%s</ETag><ChecksumCRC32>%s</ChecksumCRC32></Part>", i+1, tag, crc32)
	}
	text := "<CompleteMultipartUpload>" + list.String() + "</CompleteMultipartUpload>"
	return c.do(http.MethodPost, "/"+key+"?uploadId="+begun.UploadID, newS3Body([]byte(text)), skip)
}

// download reads an object in ranges, as the aws cli does.
func (c *s3Client) download(key string, rangeBytes, ranges int) error {
	return c.each(ranges, func(i int) error {
		return c.do(http.MethodGet, "/"+key, newS3Body(nil), func(_ http.Header, body io.Reader) error {
			n, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, body, make([]byte, 256<<10))
			if err == nil && n != int64(rangeBytes) {
				err = fmt.Errorf("a range of %d bytes has %d", rangeBytes, n)
			}
			return err
		}, "range", fmt.Sprintf("bytes=%d-%d", i*rangeBytes, (i+1)*rangeBytes-1))
	})
}
