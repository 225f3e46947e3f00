package takeover

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"weed/internal/disk/vfs"
	"weed/s3/request"
)

// fetch gets the log of a volume from S3. It goes on where an earlier call has ended. The object stays in its bucket.
func (w *work) fetch(v *volume) error {
	info, err := w.fs.Info(v.base())
	if err != nil {
		return err
	}
	name := v.base() + ".dat.part"
	part, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o640)
	if err != nil {
		return err
	}
	if have := fileBytes(name); have < v.bytes {
		err = w.download(part, info.Files[0].Key, have, v.bytes)
	}
	if err = errors.Join(err, part.Sync(), part.Close()); err == nil {
		err = os.Rename(name, v.base()+".dat")
	}
	return errors.Join(err, vfs.OS.SyncDir(v.dir))
}

// download writes an object from one byte on. It must have a size.
func (w *work) download(to io.Writer, key string, from, size int64) error {
	target := strings.TrimSuffix(w.Tier, "/") + (&url.URL{Path: "/" + strings.TrimPrefix(key, "/")}).EscapedPath()
	r, err := http.NewRequestWithContext(w.ctx, http.MethodGet, target, nil)
	if err != nil {
		return err
	}
	head := request.Head{Method: r.Method, Host: r.URL.Host, Fields: []request.Field{{Name: "Range", Value: fmt.Sprintf("bytes=%d-", from)}}}
	head.SetTarget(r.URL.RequestURI())
	if _, err := w.TierKey.Sign(&head, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
		return err
	}
	for _, f := range head.Fields {
		r.Header.Set(f.Name, f.Value)
	}
	connection := http.Transport{Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true, ResponseHeaderTimeout: time.Minute}
	answer, err := connection.RoundTrip(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode >= 300 {
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 200))
		return fmt.Errorf("%s responds %s: %q", target, answer.Status, text)
	}
	if answer.ContentLength != size-from {
		return fmt.Errorf("%s has %d bytes, and the .vif file says %d", target, from+answer.ContentLength, size)
	}
	_, err = io.Copy(to, answer.Body)
	return err
}
