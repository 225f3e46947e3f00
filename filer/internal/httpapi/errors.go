package httpapi

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"syscall"

	"weed/client"
	"weed/filer/internal/buckets"
	"weed/filer/internal/buffers"
	"weed/filer/internal/chunks"
	"weed/filer/internal/fsck"
	"weed/filer/internal/notify"
	"weed/filer/internal/rules"
	"weed/filer/internal/tree"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/blob"
	"weed/internal/bucket/sse"
	"weed/internal/cluster/trustedtime"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/http/unserved"
	"weed/internal/http/upload"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/security/auth"
	"weed/internal/task/outage"
	"weed/internal/wire"
)

var (
	errDigest    = errors.New("Content-MD5 does not match the content: send it again")
	errCoding    = errors.New("Content-Encoding is not known: send the content plain or with gzip")
	errNoName    = errors.New("the path is a directory and the body names no file: name it in the path or the form")
	errManyFiles = errors.New("the form has several files: post it to a directory, whose path ends in a slash")
	errListing   = errors.New("directories are not listed here")
	errNoMaster  = errors.New("this is a filer, not a master: name the masters instead")
)

const diskFull = "the disk with the filer's directory tree (-dir) is full: delete files or free space there, and writes resume by themselves"

// ErrorTable maps errors to responses. The first matching row is used.
var ErrorTable = httpx.ErrorTable{
	{Kind: tree.ErrPrecondition, Status: http.StatusPreconditionFailed},
	{Kind: chunks.ErrSource, Status: http.StatusBadRequest, Text: chunks.ErrSource.Error()},
	{Kind: tree.ErrPath, Status: http.StatusBadRequest},
	{Kind: tree.ErrReserved, Status: http.StatusBadRequest},
	{Kind: tree.ErrParameter, Status: http.StatusBadRequest},
	{Kind: unserved.ErrParameter, Status: http.StatusBadRequest},
	{Kind: rules.ErrNoEffect, Status: http.StatusBadRequest},
	{Kind: errDigest, Status: http.StatusBadRequest},
	{Kind: tree.ErrBody, Status: http.StatusBadRequest},
	{Kind: errNoName, Status: http.StatusBadRequest},
	{Kind: errManyFiles, Status: http.StatusBadRequest},
	{Kind: errTusVersion, Status: http.StatusPreconditionFailed},
	{Kind: errTusType, Status: http.StatusUnsupportedMediaType},
	{Kind: errTusOffset, Status: http.StatusConflict},
	{Kind: errTusLength, Status: http.StatusRequestEntityTooLarge},
	{Kind: errTusMissing, Status: http.StatusNotFound},
	{Kind: errChecksum, Status: statusChecksumMismatch},
	{Kind: tree.ErrExists, Status: http.StatusConflict},
	{Kind: tree.ErrRoot, Status: http.StatusConflict},
	{Kind: rules.ErrChanged, Status: http.StatusConflict},
	{Kind: tree.ErrLifetime, Status: http.StatusConflict},
	{Kind: fsck.ErrRunning, Status: http.StatusConflict},
	{Kind: errNoMaster, Status: http.StatusConflict}, // volume servers take this status as a refusal
	{Kind: errKeyNeeded, Status: http.StatusUnauthorized},
	{Kind: auth.ErrLogin, Status: http.StatusUnauthorized},
	{Kind: errAdminNeeded, Status: http.StatusUnauthorized},
	{Kind: errLoginNeeded, Status: http.StatusUnauthorized},
	{Kind: errDenied, Status: http.StatusForbidden},
	{Kind: errSecretNeeded, Status: http.StatusForbidden},
	{Kind: errNoSnapshot, Status: http.StatusNotImplemented},
	{Kind: errForeign, Status: http.StatusForbidden},
	{Kind: errNoKeys, Status: http.StatusForbidden},
	{Kind: errMove, Status: http.StatusConflict},
	{Kind: errHasBuckets, Status: http.StatusConflict},
	{Kind: errNoMeaning, Status: http.StatusBadRequest},
	{Kind: objects.ErrVersionID, Status: http.StatusBadRequest},
	{Kind: objects.ErrNoVersion, Status: http.StatusNotFound},
	{Kind: objects.ErrDeleteMarker, Status: http.StatusNotFound},
	{Kind: objects.ErrLocked, Status: http.StatusForbidden},
	{Kind: objects.ErrReadOnly, Status: http.StatusForbidden},
	{Kind: objects.ErrNotImporting, Status: http.StatusConflict},
	{Kind: objects.ErrQuota, Status: http.StatusInsufficientStorage},
	{Kind: objects.ErrNowEncrypted, Status: http.StatusServiceUnavailable, Text: objects.ErrNowEncrypted.Error(), RetryAfterSeconds: 1},
	{Kind: sse.ErrCustomerKeyNeeded, Status: http.StatusBadRequest},
	{Kind: sse.ErrNoKey, Status: http.StatusConflict},
	{Kind: sse.ErrDeleting, Status: http.StatusConflict},
	{Kind: sse.ErrNoSecret, Status: http.StatusNotImplemented, Text: sse.ErrNoSecret.Error()},
	{Kind: sse.ErrSecret, Status: http.StatusInternalServerError, Text: sse.ErrSecret.Error(), Logged: true},
	{Kind: sse.ErrDamaged, Status: http.StatusInternalServerError, Text: "encrypted data is damaged: the server's log says more", Logged: true},
	{Kind: objects.ErrQueueFull, Status: http.StatusServiceUnavailable, Text: "the event queue of this bucket's target is full: try again later", RetryAfterSeconds: 2},
	{Kind: errSitesNeedAdmin, Status: http.StatusUnauthorized},
	{Kind: errTargetsNeedAdmin, Status: http.StatusUnauthorized},
	{Kind: notify.ErrInvalid, Status: http.StatusBadRequest},
	{Kind: notify.ErrNoTarget, Status: http.StatusNotFound},
	{Kind: notify.ErrRefused, Status: http.StatusConflict},
	{Kind: notify.ErrTest, Status: http.StatusFailedDependency},
	{Kind: errHasVersions, Status: http.StatusConflict},
	{Kind: client.ErrNoStores, Status: http.StatusNotImplemented},
	{Kind: objects.ErrKey, Status: http.StatusBadRequest},
	{Kind: objects.ErrSlash, Status: http.StatusBadRequest},
	{Kind: objects.ErrTooLarge, Status: http.StatusRequestEntityTooLarge},
	{Kind: objects.ErrNoKey, Status: http.StatusNotFound, Refusal: wire.RefusedNoEntry, Text: "not found"},
	{Kind: objects.ErrNoBucket, Status: http.StatusNotFound, Text: "the bucket does not exist any more"},
	{Kind: objects.ErrConverting, Status: http.StatusServiceUnavailable, Text: "the directory is becoming an S3 bucket: try again when s3.bucket.convert is done", RetryAfterSeconds: 5},
	{Kind: buckets.ErrNoDirectory, Status: http.StatusNotFound},
	{Kind: buckets.ErrBucketName, Status: http.StatusBadRequest},
	{Kind: format.ErrOld, Status: http.StatusConflict},
	{Kind: format.ErrFrozen, Status: http.StatusConflict},
	{Kind: format.ErrInUse, Status: http.StatusConflict},
	{Kind: buckets.ErrIsBucket, Status: http.StatusConflict},
	{Kind: store.ErrInBucket, Status: http.StatusConflict, Text: "an S3 bucket is at this path: try again, with a key of S3 clients"},
	{Kind: objects.ErrBucketNotEmpty, Status: http.StatusConflict, Text: "the bucket is not empty: empty it, or add ?recursive=true"},
	{Kind: objects.ErrGone, Status: http.StatusInternalServerError, Text: "a part of the object is missing: the server's log names it", Logged: true},
	{Kind: imaging.ErrRequest, Status: http.StatusBadRequest},
	{Kind: imaging.ErrLarge, Status: http.StatusUnprocessableEntity},
	{Kind: imaging.ErrSlow, Status: http.StatusUnprocessableEntity},
	{Kind: httprange.ErrTooLong, Status: http.StatusNotImplemented},
	{Kind: imaging.ErrBusy, Status: http.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: errCoding, Status: http.StatusUnsupportedMediaType},
	{Kind: errListing, Status: http.StatusForbidden},
	{Kind: tree.ErrTooManyParts, Status: http.StatusRequestEntityTooLarge},
	{Kind: buffers.ErrBusy, Status: http.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: tree.ErrNothing, Status: http.StatusNotFound},
	{Kind: blob.ErrMalformed, Status: http.StatusBadRequest},
	{Kind: upload.ErrMalformed, Status: http.StatusBadRequest},
	{Kind: upload.ErrTruncated, Status: http.StatusBadRequest},
	{Kind: upload.ErrNoPart, Status: http.StatusBadRequest},
	{Kind: httprange.ErrUnsatisfiable, Status: http.StatusRequestedRangeNotSatisfiable},
	{Kind: chunks.ErrMismatch, Status: http.StatusInternalServerError, Text: "a part of the file is missing or damaged: the server's log names it", Logged: true},
	{Kind: tree.ErrDamaged, Status: http.StatusInternalServerError, Text: "the entry is damaged: the server's log says more", Logged: true},
	{Kind: store.ErrNotFound, Status: http.StatusNotFound, Refusal: wire.RefusedNoEntry, Text: "not found"},
	{Kind: store.ErrNoParent, Status: http.StatusNotFound, Text: "a parent directory no longer exists: try again"},
	{Kind: store.ErrNotDirectory, Status: http.StatusConflict, Text: "a parent of this path is a file, not a directory"},
	{Kind: store.ErrIsDirectory, Status: http.StatusConflict, Text: "a directory can't replace a file, and a file can't replace a directory"},
	{Kind: store.ErrNotEmpty, Status: http.StatusConflict, Text: "the directory is not empty: empty it, or add ?recursive=true"},
	{Kind: store.ErrConflict, Status: http.StatusConflict, Text: "other clients keep changing this path: try again"},
	{Kind: store.ErrIntoItself, Status: http.StatusConflict},
	{Kind: store.ErrClaimLost, Status: http.StatusServiceUnavailable, Text: "the upload took too long: try again", RetryAfterSeconds: 1},
	{Kind: store.ErrDamaged, Status: http.StatusInternalServerError, Text: store.DamageAdvice, Logged: true},
	{Kind: store.ErrDiskFull, Status: http.StatusInsufficientStorage},
	{Kind: store.ErrDiskFailed, Status: http.StatusServiceUnavailable, RetryAfterSeconds: 2},
	{Kind: syscall.ENOSPC, Status: http.StatusInsufficientStorage, Text: diskFull},
	{Kind: syscall.EDQUOT, Status: http.StatusInsufficientStorage, Text: diskFull},
	{Kind: store.ErrFull, Status: http.StatusInsufficientStorage,
		Text: "the filer's store is full: delete something, or give Redis more memory (maxmemory) or PostgreSQL more disk"},
	{Kind: fence.ErrRestoring, Status: http.StatusServiceUnavailable, Text: fence.ErrRestoring.Error(), RetryAfterSeconds: 2},
	{Kind: fence.ErrFenced, Status: http.StatusServiceUnavailable, Text: fence.Advice, RetryAfterSeconds: 2},
	{Kind: store.ErrUnavailable, Status: http.StatusServiceUnavailable, Text: "the filer's store does not respond: try again", RetryAfterSeconds: 2},
	{Kind: store.ErrClosed, Status: http.StatusServiceUnavailable, Text: "the filer is shutting down: try again", RetryAfterSeconds: 2},
	{Kind: client.ErrSlowDown, Status: http.StatusServiceUnavailable, Refusal: wire.RefusedSlowDown, RetryAfterSeconds: 1,
		Text: wire.SlowDownText + ": the disks are nearly full, and space is being freed"},
	{Kind: client.ErrNoFreeVolumes, Status: http.StatusInsufficientStorage, Text: "no volume accepts the file: volume servers are down, or their disks or slots are full, or its replication needs more servers (weed shell -c volume.list says more)"},
	{Kind: client.ErrNoSpace, Status: http.StatusInsufficientStorage, Text: "the disks of the volume servers are full"},
	{Kind: client.ErrTooLarge, Status: http.StatusRequestEntityTooLarge, Text: "the volume servers refuse chunks of this size: choose a smaller maxMB"},
	{Kind: client.ErrInvalid, Status: http.StatusBadRequest, Text: "the masters do not know such a collection, replication, ttl or dataCenter"},
	{Kind: trustedtime.ErrUnknown, Status: http.StatusServiceUnavailable, Text: trustedtime.ErrUnknown.Error(), RetryAfterSeconds: 2},
	{Kind: client.ErrLate, Status: http.StatusServiceUnavailable, Text: wire.LateText, RetryAfterSeconds: 2},
	{Kind: client.ErrUnavailable, Status: http.StatusServiceUnavailable, Text: "the masters or volume servers for this request do not respond: try again", RetryAfterSeconds: 2},
	{Kind: context.Canceled, Status: http.StatusServiceUnavailable, Text: "the request was cut off", RetryAfterSeconds: 1},
	{Kind: context.DeadlineExceeded, Status: http.StatusServiceUnavailable, Text: "this took too long: try again", RetryAfterSeconds: 2},
}

var (
	requestFailed = outage.Kind{Began: "request failed", Level: slog.LevelError}
	storeFull     = outage.Kind{Began: "the store is full: writes are refused", Level: slog.LevelError}
)

// failure is the key by which logged errors are deduplicated, because a client that reads a damaged file tends to retry.
type failure struct {
	method, path string
	row          *httpx.ErrorRow
}

// fail responds to a failed request with the matching row of ErrorTable.
func (a *Server) fail(r *call, err error) {
	if errors.Is(err, errAsked) {
		r.wanted = true
		r.http.Response.Reset()
		r.http.Response.Header.SetNoDefaultContentType(true)
		return
	}
	if errors.Is(err, errS3Form) {
		a.refuseS3(r)
		return
	}
	row := ErrorTable.Find(err)
	a.noteFailure(r, row, err)
	if r.span != nil {
		r.traceFailure(row.Status, err)
	}
	if row.Logged {
		a.Troubles.Note(&requestFailed, failure{r.method, r.path, row}, err, "method", r.method, "path", r.path)
	} else if errors.Is(err, store.ErrFull) {
		a.Troubles.Note(&storeFull, nil, err)
	} else if errors.Is(err, store.ErrUnavailable) {
		a.Storeless.Note(err, "method", r.method, "path", r.path)
	} else if row.Status >= 500 {
		a.Log.Debug("request failed", "method", r.method, "path", r.path, "error", err)
	}
	if row.Status == http.StatusUnauthorized {
		r.set("WWW-Authenticate", httpx.Challenge)
	}
	row.Answer(r.http, err)
	var partly *partlyStored
	switch {
	case errors.As(err, &partly):
		answerJSON(r, row.Status, partly.json(ErrorTable.Explain(err).Text))
	case row.Status == http.StatusNotFound && isRead(r.method) && a.likeSeaweed(r):
		r.http.Response.ResetBody()
		r.http.Response.Header.SetContentType("")
	}
}

// likeSeaweed reports whether to respond as SeaweedFS does, where the two differ.
func (a *Server) likeSeaweed(r *call) bool {
	return a.cfg.SeaweedAnswers && r.header("User-Agent") != wire.UserAgent
}

// answerRemoved responds to a successful DELETE.
func (a *Server) answerRemoved(r *call) {
	if a.likeSeaweed(r) {
		r.status(http.StatusNoContent)
		return
	}
	answerJSON(r, http.StatusAccepted, []byte(`{"error":""}`))
}
