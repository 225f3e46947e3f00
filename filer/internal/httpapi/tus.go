package httpapi

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"weed/filer/internal/tree"
	"weed/filer/store"
	"weed/internal/http/httpx"
	"weed/internal/http/upload"
	"weed/internal/security/auth"
)

// The tus.io protocol, version 1.0.0, for uploads that resume after a broken connection. A request below tusRoot belongs to the protocol if it has
// the Tus-Resumable header. Without that header the path is an ordinary path.
const (
	tusRoot       = "/.tus"
	tusUploads    = "/.uploads/"
	tusVersion    = "1.0.0"
	tusExtensions = "creation,creation-with-upload,expiration,termination,checksum"
	tusType       = "application/offset+octet-stream"

	statusChecksumMismatch = 460 // defined by the protocol
)

var (
	errTusVersion = errors.New("this server speaks version " + tusVersion + " of the tus protocol")
	errTusType    = errors.New("the Content-Type of a PATCH must be " + tusType)
	errTusOffset  = errors.New("Upload-Offset is not where the upload ends: ask with HEAD")
	errTusLength  = errors.New("this is more than the Upload-Length that was announced")
	errTusMissing = errors.New("there is no such upload: it was completed or aborted, or has expired")
	errChecksum   = errors.New("Upload-Checksum does not match the content: send it again")
)

// serveTus serves a request of the tus protocol. It returns false for any other request.
func (a tusRoutes) serveTus(r *call) bool {
	rest, below := strings.CutPrefix(tree.CleanPath(r.path), tusRoot)
	version := r.header("Tus-Resumable")
	if !below || rest != "" && rest[0] != '/' || version == "" && r.method != http.MethodOptions {
		if version != "" && !isRead(r.method) { // as a plain write it would leave an empty file
			a.fail(r, fmt.Errorf("%w Tus-Resumable: resumable uploads go to %s/ and the path of the file", tree.ErrParameter, tusRoot))
			return true
		}
		return false
	}
	r.set("Tus-Resumable", tusVersion)
	if r.method == http.MethodOptions {
		r.set("Tus-Version", tusVersion)
		r.set("Tus-Extension", tusExtensions)
		r.set("Tus-Checksum-Algorithm", "md5,sha1,sha256")
		r.status(http.StatusNoContent)
		return true
	}
	method := r.method
	if other := r.header("X-Http-Method-Override"); other != "" && method == http.MethodPost { // for clients that can't send PATCH
		method = other
	}
	id, open := strings.CutPrefix(rest, tusUploads)
	var err error
	if open && version == tusVersion {
		err = a.mayUpload(r, id)
	}
	r.span.Checked()
	switch {
	case err != nil:
	case version != tusVersion:
		r.set("Tus-Version", tusVersion)
		err = errTusVersion
	case !open && method == http.MethodPost:
		err = a.tusCreate(r, rest)
	case open && method == http.MethodHead:
		err = a.tusHead(r, id)
	case open && method == http.MethodPatch:
		err = a.tusPatch(r, id)
	case open && method == http.MethodDelete:
		if err = a.endUpload(r.ctx, id); err == nil {
			r.status(http.StatusNoContent)
		}
	case open:
		httpx.AllowOnly(r.http, http.MethodHead, http.MethodPatch, http.MethodDelete)
	default:
		httpx.AllowOnly(r.http, http.MethodPost)
	}
	if err != nil {
		a.fail(r, err)
	}
	return true
}

// tusCreate starts an upload to the path after tusRoot, and stores any content that the request carries.
func (a tusRoutes) tusCreate(r *call, text string) error {
	if r.header("Upload-Concat") != "" { // if the header were ignored, each part would replace the whole file
		return fmt.Errorf("%w: Upload-Concat is not supported: send the file as one upload, not in parallel ones", tree.ErrParameter)
	}
	length, err := r.tusNumber("Upload-Length")
	if err != nil {
		return err
	}
	meta, err := parseTusMetadata(r.header("Upload-Metadata"))
	if err != nil {
		return err
	}
	q := &request{Write: tree.Write{Started: a.Now()}}
	if err := a.parse(q, r); err != nil {
		return err
	}
	if q.Kind != tree.Replaces || q.Condition != nil {
		return fmt.Errorf("%w: a resumable upload can't have op, offset or conditions", tree.ErrParameter)
	}
	path, dir, err := tree.ParsePath(text + strings.Repeat("/", max(0, 1-len(text))))
	if err == nil && dir {
		err = q.nameIn(path, &content{name: cmp.Or(meta["filename"], meta["name"])})
	} else if q.Path = path; err == nil && tree.IsReserved(path) {
		err = tree.ErrReserved
	}
	if err == nil {
		httpx.Concerns(r.http, string(q.Path))
		err = a.rights.may(r, auth.Write, q.Path)
	}
	if err != nil {
		return err
	}
	if err := a.notInBucket(r.ctx, q.Path); err != nil {
		return err
	}
	old, _, err := a.Files.Find(r.ctx, q.Path)
	if err = q.Condition.CheckTarget(old, err); err != nil && !tree.IsNotFound(err) {
		return err
	}
	mime := ""
	if part, err := upload.Parse([]byte(cmp.Or(meta["filetype"], meta["type"])), nil, nil); err == nil {
		mime = string(part.Mime)
	}
	if err := r.wantsBody(); err != nil {
		return err
	}
	up, err := a.beginUpload(r.ctx, q, r.rawQuery, mime, r.header("Upload-Metadata"), length)
	if err != nil {
		return err
	}
	if r.header("Content-Type") == tusType && r.length() != 0 {
		up, err = a.receive(r, up)
	}
	if err == nil && up.size() == length {
		err = a.complete(r.ctx, up)
	}
	if err != nil {
		return err
	}
	r.set("Location", httpx.ClientOf(r.http).Prefix+tusRoot+tusUploads+up.id)
	r.setUploadHeaders(up)
	r.status(http.StatusCreated)
	return nil
}

// tusHead reports how much of an upload has arrived. If all bytes are there, it completes the upload now, because the client will send no further
// request.
func (a tusRoutes) tusHead(r *call, id string) error {
	up, err := a.findUpload(r.ctx, id)
	if err == nil && up.size() == up.length && !up.done {
		err = a.complete(r.ctx, up)
	}
	if err != nil {
		return err
	}
	r.set("Cache-Control", "no-store")
	r.set("Upload-Length", strconv.FormatInt(up.length, 10))
	if meta := up.entry.Extended[tusMetadata]; meta != "" {
		r.set("Upload-Metadata", meta)
	}
	r.setUploadHeaders(up)
	r.status(http.StatusOK)
	return nil
}

// tusPatch appends the body to an upload, and turns the upload into a file when all bytes are there.
func (a tusRoutes) tusPatch(r *call, id string) error {
	if r.header("Content-Type") != tusType {
		return errTusType
	}
	offset, err := r.tusNumber("Upload-Offset")
	if err != nil {
		return err
	}
	up, err := a.findUpload(r.ctx, id)
	switch {
	case err != nil:
		return err
	case offset != up.size():
		return errTusOffset
	case r.length() > up.length-offset:
		return errTusLength
	}
	if r.length() != 0 && !up.done {
		up, err = a.receive(r, up)
	}
	if err == nil && up.size() == up.length && !up.done {
		err = a.complete(r.ctx, up)
	}
	if err != nil {
		return err
	}
	r.setUploadHeaders(up)
	r.status(http.StatusNoContent)
	return nil
}

// setUploadHeaders sets the headers that every response about an upload has.
func (r *call) setUploadHeaders(u *openUpload) {
	r.set("Upload-Offset", strconv.FormatInt(u.size(), 10))
	if !u.done {
		r.set("Upload-Expires", u.expires().UTC().Format(http.TimeFormat))
	}
}

// tusNumber parses a header that holds a number of bytes.
func (r *call) tusNumber(name string) (int64, error) {
	n, err := strconv.ParseInt(r.header(name), 10, 64)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("%w: %s is %.40q: give a number of bytes", tree.ErrParameter, name, r.header(name))
	}
	return n, nil
}

// parseTusMetadata parses a comma-separated list. Each element is a name, a space, and a value in base64.
func parseTusMetadata(text string) (map[string]string, error) {
	meta := make(map[string]string)
	for pair := range strings.SplitSeq(text, ",") {
		name, coded, _ := strings.Cut(strings.TrimSpace(pair), " ")
		value, err := base64.StdEncoding.DecodeString(strings.TrimSpace(coded))
		if err != nil {
			return nil, fmt.Errorf("%w: the value of %.40q in Upload-Metadata is not base64", tree.ErrParameter, name)
		}
		meta[name] = string(value)
	}
	return meta, nil
}

// uploadPath returns where an open upload is kept.
func uploadPath(id string) (store.Path, error) {
	if len(id) != 32 || strings.Trim(id, "0123456789abcdef") != "" {
		return "", errTusMissing
	}
	return uploadsDir + "/" + store.Path(id), nil
}

// mayUpload checks the right to the file that an open upload becomes.
func (a tusRoutes) mayUpload(r *call, id string) error {
	if !a.cfg.Guard.Closed() && !a.cfg.Guard.Audits() {
		return nil
	}
	up, err := a.findUpload(r.ctx, id)
	if err != nil {
		return err
	}
	httpx.Concerns(r.http, up.entry.Extended[tusPath])
	return a.rights.may(r, auth.Write, store.Path(up.entry.Extended[tusPath]))
}
