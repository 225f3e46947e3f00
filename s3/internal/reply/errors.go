package reply

import (
	"context"
	"errors"
	"io"
	"os"
	"syscall"

	"weed/client"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/bucket/sse"
	"weed/internal/cluster/trustedtime"
	"weed/internal/http/httprange"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/wire"
	"weed/s3/s3err"
)

const diskFull = "the disk with filer.db (-dir) is full: delete objects or free space there, and writes resume by themselves"

const queueFull = "the event queue of this bucket's target is full: try again later (weed shell -c s3.target.list says more)"

// ownText stands for the text of the error itself, which is written for users.
const ownText = "%v"

// kinds maps the failures below the gateway to S3 errors. The first row that fits counts. Any other failure is an
// InternalError, whose text goes into the log.
var kinds = []struct {
	kind error
	is   s3err.Code
	text string // "" for the code's own
}{
	{objects.ErrNoBucket, s3err.NoSuchBucket, ""},
	{objects.ErrConverting, s3err.ServiceUnavailable, "a directory of the filer is becoming this bucket: try again when s3.bucket.convert is done"},
	{objects.ErrBucketNotEmpty, s3err.BucketNotEmpty, ""},
	{objects.ErrNoKey, s3err.NoSuchKey, ""},
	{objects.ErrNoVersion, s3err.NoSuchVersion, ""},
	{objects.ErrVersionID, s3err.InvalidArgument, "Invalid version id specified"},
	{objects.ErrDeleteMarker, s3err.MethodNotAllowed, ""},
	{objects.ErrLocked, s3err.AccessDenied, "Access Denied because object protected by object lock."},
	{objects.ErrReadOnly, s3err.AccessDenied, ownText},
	{objects.ErrNoLocking, s3err.InvalidRequest, "Bucket is missing ObjectLockConfiguration"},
	{objects.ErrPermanent, s3err.InvalidBucketState, "An Object Lock configuration is present on this bucket, so the versioning state cannot be changed."},
	{objects.ErrNotVersioned, s3err.InvalidBucketState, ownText},
	{objects.ErrNoTarget, s3err.InvalidArgument, ownText},
	{objects.ErrQueueFull, s3err.SlowDown, queueFull},
	{objects.ErrQuota, s3err.QuotaExceeded, ownText},
	{objects.ErrNotExtended, s3err.NotImplemented, ownText},
	{format.ErrOld, s3err.InvalidBucketState, ownText},
	{format.ErrInUse, s3err.InvalidBucketState, ownText},
	{objects.ErrSlash, s3err.InvalidRequest, ownText},
	{format.ErrFrozen, s3err.NotImplemented, ownText},
	{client.ErrNoStores, s3err.NotImplemented, "object lock needs masters that protect the volumes of locked data: upgrade the masters first"},
	{objects.ErrNowEncrypted, s3err.ServiceUnavailable, ownText},
	{objects.ErrCustomerKeysBlocked, s3err.AccessDenied, ownText},
	{sse.ErrCustomerKeyNeeded, s3err.InvalidRequest, "The object was stored using a form of Server Side Encryption. The correct parameters must be provided to retrieve the object."},
	{sse.ErrCustomerKeyUnused, s3err.InvalidRequest, "The encryption parameters are not applicable to this object."},
	{sse.ErrCustomerKeyWrong, s3err.AccessDenied, ownText},
	{sse.ErrNoKey, s3err.KMSNotFound, ownText},
	{sse.ErrDeleting, s3err.KMSDisabled, ownText},
	{httprange.ErrTooLong, s3err.NotImplemented, ownText},
	{sse.ErrNoSecret, s3err.NotImplemented, ownText},
	{sse.ErrSecret, s3err.InternalError, sse.ErrSecret.Error()},
	{sse.ErrDamaged, s3err.InternalError, "encrypted data is damaged: the server's log says more"},
	{objects.ErrKey, s3err.KeyTooLong, ""},
	{objects.ErrNoUpload, s3err.NoSuchUpload, ""},
	{objects.ErrPartNumber, s3err.InvalidArgument, "Part number must be an integer between 1 and 10000, inclusive."},
	{objects.ErrPart, s3err.InvalidPart, ""},
	{objects.ErrPartOrder, s3err.InvalidPartOrder, ""},
	{objects.ErrTooLarge, s3err.MetadataTooLarge, ""},
	{objects.ErrBusy, s3err.SlowDown, "too many transfers are in flight: try again in a moment"},
	{objects.ErrGone, s3err.InternalError, "a part of the object is missing: the server's log names it"},
	{httprange.ErrUnsatisfiable, s3err.InvalidRange, ""},
	{store.ErrConflict, s3err.OperationAborted, ""},
	{store.ErrClaimLost, s3err.ServiceUnavailable, "the upload took too long: try again"},
	{store.ErrDamaged, s3err.InternalError, store.DamageAdvice},
	{store.ErrDiskFull, s3err.ServiceUnavailable, ownText},
	{store.ErrDiskFailed, s3err.ServiceUnavailable, ownText},
	{syscall.ENOSPC, s3err.ServiceUnavailable, diskFull},
	{syscall.EDQUOT, s3err.ServiceUnavailable, diskFull},
	{store.ErrFull, s3err.ServiceUnavailable, "the store is full: delete something, or give Redis more memory (maxmemory) or PostgreSQL more disk"},
	{fence.ErrRestoring, s3err.ServiceUnavailable, fence.ErrRestoring.Error()},
	{fence.ErrFenced, s3err.ServiceUnavailable, fence.Advice},
	{store.ErrUnavailable, s3err.ServiceUnavailable, "the store of the buckets does not respond: try again"},
	{store.ErrClosed, s3err.ServiceUnavailable, "the server is shutting down: try again"},
	{client.ErrSlowDown, s3err.SlowDown, "the disks are nearly full, and space is being freed: try again in a moment"},
	{client.ErrNoFreeVolumes, s3err.ServiceUnavailable, "no volume accepts the object: volume servers are down, or their disks or slots are full, or its replication needs more servers (weed shell -c volume.list says more)"},
	{client.ErrNoSpace, s3err.ServiceUnavailable, "the disks of the volume servers are full"},
	{client.ErrShardsLost, s3err.ServiceUnavailable, "too few shards of the object can be read: weed shell -c erasure.status shows where they are missing"},
	{trustedtime.ErrUnknown, s3err.ServiceUnavailable, ownText},
	{client.ErrLate, s3err.ServiceUnavailable, wire.LateText},
	{client.ErrUnavailable, s3err.ServiceUnavailable, "the masters or volume servers for this request do not respond, or lack its data: try again, and look at the console if this lasts"},
	{os.ErrDeadlineExceeded, s3err.RequestTimeout, ""},
	{io.ErrUnexpectedEOF, s3err.IncompleteBody, ""},
	{context.Canceled, s3err.ServiceUnavailable, "the server is shutting down: try again"},
}

// S3Error returns the S3 error for err, or err itself if there is none.
func S3Error(err error) error {
	var e *s3err.Error
	var c s3err.Code
	if errors.As(err, &e) || errors.As(err, &c) {
		return err
	}
	for _, k := range kinds {
		if errors.Is(err, k.kind) {
			if k.text == ownText {
				return k.is.Because("%v", err)
			}
			if k.text != "" {
				return k.is.Because("%s", k.text)
			}
			return k.is
		}
	}
	return err
}

// Cause says why a request has failed, without the names that err may hold.
func Cause(err error) string {
	for _, k := range kinds {
		if !errors.Is(err, k.kind) {
			continue
		}
		if k.text == "" || k.text == ownText {
			return k.kind.Error()
		}
		return k.text
	}
	return "the server failed on this request: its log says why"
}
