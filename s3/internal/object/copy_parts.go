package object

import (
	"context"
	"errors"
	"io"
	"time"

	"weed/filer/objects"
)

// abortTimeout bounds the cleanup after a failed copy. An upload that is left expires like any other.
const abortTimeout = 10 * time.Second

// putInParts is Buckets.Put through a multipart upload. One row can't list the chunks of any size of object, and each read of a range
// would have to decode them all. opts must have Check and Seal.
func (h *Handlers) putInParts(ctx context.Context, bucket string, o *objects.Object, body io.Reader, size int64,
	opts objects.PutOptions,
) (_ *objects.Object, err error) {
	// The conditions and rights are checked first, too, because the copy takes long.
	now, err := h.Buckets.Versions().Head(ctx, bucket, o.Key, "")
	switch {
	case errors.Is(err, objects.ErrNoKey), errors.Is(err, objects.ErrDeleteMarker):
		now = nil
	case err != nil:
		return nil, err
	case opts.WriteID != "" && now.WriteID == opts.WriteID: // an earlier try of this request has succeeded
		return now, nil
	}
	if err := opts.Check(now); err != nil {
		return nil, err
	}
	upload, err := h.Buckets.Begin(ctx, bucket, o)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
			defer cancel()
			_ = h.Buckets.Abort(last, bucket, o.Key, upload)
		}
	}()
	var refs []objects.PartRef
	for left := size; left > 0; left -= h.Writes.CopyBytes {
		n := min(left, h.Writes.CopyBytes)
		part, err := h.Buckets.PutPartWith(ctx, bucket, o.Key, upload, len(refs)+1, io.LimitReader(body, n), n,
			objects.PartOptions{CustomerKey: o.Encryption.Customer})
		if err != nil {
			return nil, err
		}
		refs = append(refs, objects.PartRef{Number: part.Number, ETag: part.ETag})
	}
	return h.Buckets.Complete(ctx, bucket, o.Key, upload, refs, objects.CompleteOptions{
		Check: opts.Check, AsPut: true,
		Seal: func(whole *objects.Object, _ []objects.Part) error {
			if whole.Size != size {
				return io.ErrUnexpectedEOF
			}
			if err := whole.Unlock(o.Encryption.Customer); err != nil {
				return err
			}
			whole.WriteID = opts.WriteID
			return opts.Seal(whole)
		},
	})
}
