package httperr

import (
	"errors"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/disk"
	"weed/internal/erasure"
	"weed/internal/erasure/stripe"
	"weed/internal/http/httprange"
	"weed/internal/http/httpx"
	"weed/internal/http/imaging"
	"weed/internal/http/unserved"
	"weed/internal/http/upload"
	"weed/internal/wire"
	"weed/replication"
	"weed/storage"
	"weed/volume/internal/core"
)

// Errors of uploads.
var (
	ErrDigest    = errors.New("Content-MD5 does not match the content: send it again")
	ErrCoding    = errors.New("Content-Encoding is not known: send the content plain or with gzip")
	ErrTooLarge  = errors.New("the file is larger than this server accepts")
	ErrAbandoned = errors.New("the client has closed the connection")
	ErrKey       = errors.New("no master has given out this key: ask one for a fid with /dir/assign")
)

// ErrGzip is for an upload that is declared as gzip and cannot be decompressed.
var ErrGzip = errors.New("Content-Encoding is gzip but the content is not a valid gzip stream")

// ErrManifest is for a chunk manifest that cannot be used.
var ErrManifest = errors.New("malformed chunk manifest")

// ErrChunk: a manifest lists a chunk that is not there, or is not what the manifest says.
var ErrChunk = errors.New("a chunk of this file is missing or damaged")

// ErrPrecondition: RFC 9110 section 13.2 requires a server that knows a condition to evaluate it.
var ErrPrecondition = errors.New("the blob does not satisfy the request's If-Match, If-None-Match or If-Unmodified-Since")

// ErrIdle is for readers of a copy that the masters have on record here, and that has no part in its volume.
var ErrIdle = errors.New("this copy of the volume is not in use, and there is no other: volume.list of weed shell says why")

// ErrLeftOut is for readers of a volume that the masters have on record here and nowhere else, and that is not here. It is not
// ErrNotFound, which would say that the blob was deleted.
var ErrLeftOut = errors.New("the only copy of this volume was here, and is in none of the server's directories now: " +
	"was one left out of -dir or -disks, or not mounted? weed disk list shows the disks")

// ErrDiskOut is for a volume that is not served while a disk is out of service. The volume may be on that disk, so this is no ErrNoVolume.
var ErrDiskOut = errors.New("the volume is not served here, and a disk of this server is out of service: ask a master for another copy or volume")

// ErrBeyond: bytes are asked for that are not all committed.
var ErrBeyond = errors.New("these bytes are not all committed here")

// ErrLostEnd keeps a backup from being replaced by less than it has.
var ErrLostEnd = errors.New("the log has lost its end here, and is not copied: volume.list shows what to do")

// ErrUnlinked keeps a check from calling a volume intact that would be gone after a restart.
var ErrUnlinked = errors.New("the volume's .dat file was deleted, and the server is writing it again: do not restart the server before a deep check passes")

// unsureText is for readers of a copy that can't tell whether it has all that was acknowledged.
const unsureText = "this copy of the volume is disconnected from the other copies, or is catching up: try again or ask a master for another copy"

// lostText is for a blob whose shard is missing, with more other shards than the scheme bears. Older clients recognize its first three words.
const lostText = "too few shards of this erasure-coded volume can be read: erasure.status of weed shell shows where they are missing"

// Blameless are the errors with a status of 5xx that a client can get from a store that serves all other clients. The client has
// written a wrong manifest, is too quick, or insists on a volume that the masters no longer give out.
var Blameless = []error{ErrChunk, imaging.ErrBusy, storage.ErrFull, storage.ErrNoSpace, storage.ErrReadOnly, storage.ErrClosed, ErrDiskOut,
	stripe.ErrClosed, stripe.ErrFormer, stripe.ErrUnconfirmed}

// Table maps kinds of errors to answers.
var Table = httpx.ErrorTable{
	{Kind: blob.ErrMalformed, Status: fasthttp.StatusBadRequest},
	{Kind: unserved.ErrParameter, Status: fasthttp.StatusBadRequest},
	{Kind: core.ErrParameter, Status: fasthttp.StatusBadRequest},
	{Kind: stripe.ErrHeader, Status: fasthttp.StatusBadRequest},
	{Kind: stripe.ErrFragment, Status: fasthttp.StatusBadRequest},
	{Kind: stripe.ErrGone, Status: fasthttp.StatusGone},
	{Kind: stripe.ErrOtherColumn, Status: fasthttp.StatusConflict, Refusal: wire.RefusedOtherColumn},
	{Kind: stripe.ErrClosed, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedVolumeFull, RetryAfterSeconds: 1},
	{Kind: stripe.ErrFormer, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: stripe.ErrUnconfirmed, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: storage.ErrColumn, Status: fasthttp.StatusForbidden},
	{Kind: ErrKey, Status: fasthttp.StatusBadRequest},
	{Kind: ErrAbandoned, Status: fasthttp.StatusRequestTimeout},
	{Kind: ErrDigest, Status: fasthttp.StatusBadRequest},
	{Kind: ErrGzip, Status: fasthttp.StatusBadRequest},
	{Kind: ErrCoding, Status: fasthttp.StatusUnsupportedMediaType},
	{Kind: ErrChunk, Status: fasthttp.StatusInternalServerError, Refusal: wire.RefusedBadChunk, Text: ErrChunk.Error(), Logged: true},
	{Kind: storage.ErrCorrupt, Status: fasthttp.StatusInternalServerError, Text: "this copy of the blob is damaged and is not served", Logged: true},
	{Kind: ErrPrecondition, Status: fasthttp.StatusPreconditionFailed},
	{Kind: ErrManifest, Status: fasthttp.StatusBadRequest},
	{Kind: imaging.ErrRequest, Status: fasthttp.StatusBadRequest},
	{Kind: imaging.ErrLarge, Status: fasthttp.StatusUnprocessableEntity},
	{Kind: imaging.ErrSlow, Status: fasthttp.StatusUnprocessableEntity},
	{Kind: httprange.ErrTooLong, Status: fasthttp.StatusNotImplemented},
	{Kind: imaging.ErrBusy, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedResizing, RetryAfterSeconds: 1},
	{Kind: ErrTooLarge, Status: fasthttp.StatusRequestEntityTooLarge},
	{Kind: upload.ErrMalformed, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrTruncated, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrNoPart, Status: fasthttp.StatusBadRequest},
	{Kind: httprange.ErrUnsatisfiable, Status: fasthttp.StatusRequestedRangeNotSatisfiable},
	{Kind: storage.ErrNotFound, Status: fasthttp.StatusNotFound, Text: "not found"},
	{Kind: storage.ErrNoVolume, Status: fasthttp.StatusNotFound},
	{Kind: storage.ErrCookie, Status: fasthttp.StatusForbidden},
	{Kind: storage.ErrTooLarge, Status: fasthttp.StatusRequestEntityTooLarge},
	{Kind: storage.ErrNoSpace, Status: fasthttp.StatusInsufficientStorage, Text: "the disk is full: free some space or ask for another volume"},
	{Kind: storage.ErrNoHeadroom, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedVolumeFull, RetryAfterSeconds: 1,
		Text: "the volume is full, and needs its remaining space for deletes and its vacuum: ask the master for a new file id"},
	{Kind: storage.ErrFull, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedVolumeFull, Text: "the volume is full: ask the master for another one",
		RetryAfterSeconds: 1},
	{Kind: replication.ErrCopies, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: replication.ErrNotPrimary, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1,
		Text: "another copy of the volume has just become the primary: try again"},
	{Kind: storage.ErrUnsettled, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: storage.ErrOutcomeUnknown, Status: fasthttp.StatusGatewayTimeout},
	{Kind: storage.ErrWait, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1, Text: unsureText},
	{Kind: storage.ErrReadOnly, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: storage.ErrClosed, Status: fasthttp.StatusServiceUnavailable, Text: "the volume is being closed: try again", RetryAfterSeconds: 1},
	{Kind: erasure.ErrLate, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedLate, Text: wire.LateText},
	{Kind: erasure.ErrLost, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedShardsLost, Text: lostText, RetryAfterSeconds: 5},
	{Kind: erasure.ErrNoShard, Status: fasthttp.StatusNotFound},
	{Kind: erasure.ErrDamaged, Status: fasthttp.StatusUnprocessableEntity},
	{Kind: disk.ErrAbandoned, Status: fasthttp.StatusGatewayTimeout},
	{Kind: disk.ErrHung, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: disk.ErrMissing, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: ErrDiskOut, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: ErrIdle, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: ErrLeftOut, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: core.ErrOtherMasters, Status: fasthttp.StatusConflict},
	{Kind: core.ErrGeneration, Status: fasthttp.StatusConflict},
	{Kind: storage.ErrCompacted, Status: fasthttp.StatusConflict},
	{Kind: storage.ErrAlive, Status: fasthttp.StatusConflict},
	{Kind: ErrLostEnd, Status: fasthttp.StatusUnprocessableEntity},
	{Kind: ErrUnlinked, Status: fasthttp.StatusUnprocessableEntity},
	{Kind: ErrBeyond, Status: fasthttp.StatusRequestedRangeNotSatisfiable},
	{Kind: storage.ErrVolumeExists, Status: fasthttp.StatusConflict},
	{Kind: storage.ErrNoSlot, Status: fasthttp.StatusInsufficientStorage, Text: "no free volume slot: start the server with a higher -max"},
	{Kind: client.ErrNotFound, Status: fasthttp.StatusNotFound, Text: "not found"},
	{Kind: client.ErrUnavailable, Status: fasthttp.StatusServiceUnavailable, Text: "another server that this request needs does not respond: try again", RetryAfterSeconds: 1},
}

// ForClient is Table.Explain for the clients of blobs. Any layer may add the path of a file to a failure of the server. Such a text is only
// for operators, so the client gets the text of its kind.
func ForClient(err error) httpx.ErrorRow {
	row := *Table.Find(err)
	if row.Text != "" {
		return row
	}
	if row.Text = err.Error(); row.Status >= fasthttp.StatusInternalServerError && strings.Contains(row.Text, "/") {
		row.Text, row.Logged = row.Kind.Error(), true
	}
	return row
}
