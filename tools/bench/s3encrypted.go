package main

import (
	"errors"
	"fmt"
	"net/http"
	"os"

	"weed/internal/bucket/sse"
	"weed/s3/xmlbody"
)

// s3Encrypted measures what the bucket's default encryption adds to an object of 1 GiB. Plain and encrypted rounds take turns.
func (b *bench) s3Encrypted() error {
	dir, err := os.MkdirTemp(b.dir, "encrypted")
	if err != nil {
		return err
	}
	g, err := b.startS3(dir)
	if err != nil {
		return err
	}
	defer g.stop()
	var figures [2]struct{ up, down []float64 } // by sse.Mode
	c, m := newS3Client(g, 1), ownMover{}
	for round := range 2 * b.rounds {
		mode, key := sse.Mode(round%2), fmt.Sprint("encrypted/", round)
		if err := errors.Join(c.do(http.MethodPut, "?encryption", newS3Body(xmlbody.AppendEncryption(nil, sse.Rule{Mode: mode})), skip), recycleMemory(3*largeBytes)); err != nil {
			return err
		}
		up, err1 := g.seconds(func() error { return m.upload(g, key) })
		down, err2 := g.seconds(func() error { return m.download(g, key) })
		if err := errors.Join(err1, err2); err != nil {
			return err
		}
		f := &figures[mode]
		f.up, f.down = append(f.up, up), append(f.down, down)
	}
	plain, encrypted := &figures[sse.None], &figures[sse.S3]
	for _, f := range figures {
		b.rows.add("CPU per upload / download of 1 GiB, in s", median(f.up), median(f.down))
	}
	b.note("CPU of the S3 server for a plain upload of 1 GiB in parts", median(plain.up), "s")
	b.atMost("CPU that encryption adds", median(encrypted.up)-median(plain.up), 1, "s")
	b.note("CPU of the S3 server for its download", median(plain.down), "s")
	b.atMost("CPU that decryption adds", median(encrypted.down)-median(plain.down), 1, "s")
	return nil
}
