package objects

import (
	"context"
	"errors"

	"weed/filer/store"
)

// earlyQuotaBytes is the size from which a body is compared with the quota before it is read. For a smaller body that costs more than it saves.
const earlyQuotaBytes = 1 << 20

// Quotas sets the quotas of buckets, and reports what counts against them.
type Quotas struct {
	counts store.Extended // nil for a store without quotas
	b      *Buckets
}

// Quotas returns the quotas of the buckets.
func (b *Buckets) Quotas() Quotas { return Quotas{counts: b.catalog.can.Extended, b: b} }

// Held returns what counts against the quota of a bucket: all versions but delete markers, and unfinished uploads. The bytes of these uploads are
// known only while the bucket has a quota. Errors: ErrNoBucket, ErrNotExtended, store.ErrNotCounted.
func (q Quotas) Held(ctx context.Context, bucket string) (store.Usage, error) {
	if q.counts == nil {
		return store.Usage{}, ErrNotExtended
	}
	return q.counts.Held(ctx, bucket)
}

// Set sets the quota of a bucket. The zero quota is none. A bucket that holds more already keeps it. Errors: ErrNoBucket, ErrNotExtended.
func (q Quotas) Set(ctx context.Context, bucket string, quota store.Usage) error {
	limits := quota != store.Usage{}
	if limits { // the count must exist before a quota relies on it, and some stores count only extended buckets
		_, err := q.b.ChangeBucket(ctx, bucket, func(b *Bucket) error { b.extended = true; return nil })
		if err == nil {
			_, err = q.Held(ctx, bucket)
		}
		if err != nil {
			return err
		}
	}
	if _, err := q.b.ChangeBucket(ctx, bucket, func(b *Bucket) error { b.Quota = quota; return nil }); err != nil || !limits {
		return err
	}
	for u, err := range q.b.eachUpload(ctx, bucket, "") {
		if err == nil {
			err = q.weigh(ctx, bucket, u)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// weigh gives an upload the size of its parts. In a bucket with a quota each further part keeps that size up to date.
func (q Quotas) weigh(ctx context.Context, bucket string, u *OpenUpload) error {
	_, err := q.b.mutate(ctx, asClient{}, bucket, func(m *mutation) error {
		upload, err := q.b.Upload(ctx, bucket, u.Key, u.ID)
		if err != nil {
			return err
		}
		upload.Size, m.change.Frees = 0, true // the parts are there already
		for after, more := 0, true; more; {
			var parts []Part
			if parts, more, err = q.b.Parts(ctx, bucket, u.ID, after, scannedAtOnce); err != nil {
				return err
			}
			for i := range parts {
				upload.Size, after = upload.Size+parts[i].Size, parts[i].Number
			}
		}
		edit, err := upload.write(store.Uploads, u.ID, upload.version)
		m.edit(edit)
		return err
	})
	if errors.Is(err, ErrNoUpload) {
		return nil
	}
	return err
}

// Admit returns ErrQuota if Put would refuse an object before it reads the body.
func (q Quotas) Admit(ctx context.Context, bucket string, o *Object, size int64) error {
	_, err := q.b.mutate(ctx, asClient{}, bucket, func(m *mutation) error {
		latest, err := m.latest(o.Key)
		if m.probes = true; err != nil {
			return err
		}
		return m.admits(o, size, latest)
	})
	return err
}

// AdmitPart is Admit for PutPart. Errors: ErrNoUpload, ErrQuota.
func (q Quotas) AdmitPart(ctx context.Context, bucket, key, upload string, number int, size int64) error {
	_, err := q.admitPart(ctx, bucket, key, upload, number, size)
	return err
}

// admitPart returns the upload, too.
func (q Quotas) admitPart(ctx context.Context, bucket, key, upload string, number int, size int64) (open *Object, err error) {
	_, err = q.b.mutate(ctx, asClient{}, bucket, func(m *mutation) (err error) {
		m.probes = true
		if open, err = q.b.Upload(ctx, bucket, key, upload); err != nil || m.in.Quota.Bytes == 0 {
			return err
		}
		old, err := m.part(upload, number)
		if err != nil {
			return err
		}
		return m.fits(size - old.Size)
	})
	return open, err
}

// fits refuses bytes that would exceed the quota, so that the client need not send them. The store has the last word.
func (m *mutation) fits(bytes int64) error {
	if m.in.Quota.Bytes == 0 || bytes < earlyQuotaBytes {
		return nil
	}
	held, err := m.b.Quotas().Held(m.ctx, m.in.Name)
	if err == nil && held.Bytes+bytes > m.in.Quota.Bytes {
		return m.in.overQuota()
	}
	return err
}
