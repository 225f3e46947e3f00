package objects

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"weed/filer/store"
	"weed/internal/meta/format"
)

// gate keeps numbered fields out of a store that release 0.3.0 may use. That release takes a row with such fields for damaged.
type gate struct {
	store     store.Store // nil if the format can't be raised
	now       func() time.Time
	openUntil atomic.Int64 // unix nanoseconds
}

// openFor is how long an open gate does not ask the store. The format of a store with buckets is never lowered. But a restore or a migration
// gives an empty store the format of its source, while the store's servers run.
const openFor = time.Second

// check returns nil if rows may have numbered fields. A closed gate asks the store each time, so store.upgrade takes effect on all servers at once.
// Only writes that have such a field come here. Errors: format.ErrOld, format.ErrFrozen.
func (g *gate) check(ctx context.Context) error {
	if g.store == nil {
		return format.ErrFrozen
	}
	asked := g.now()
	if left := time.Unix(0, g.openUntil.Load()).Sub(asked); left > 0 && left <= openFor { // the clock may have been set back
		return nil
	}
	now, _, err := format.Read(ctx, g.store)
	if err == nil && now < format.Fields {
		err = format.ErrOld
	}
	if err == nil {
		g.openUntil.Store(asked.Add(openFor).UnixNano())
	}
	return err
}

// CheckFormat returns nil if the buckets' store has a format with numbered fields. Errors: format.ErrOld, format.ErrFrozen.
func CheckFormat(ctx context.Context, b *Buckets) error { return b.catalog.gate.check(ctx) }

// fit prepares the object of an ordinary request. Behind a closed gate it loses its optional fields, so the request works as it did in 0.3.0.
func (g *gate) fit(ctx context.Context, o *Object) error {
	if !o.hasFields() {
		return nil
	}
	err := g.check(ctx)
	if errors.Is(err, format.ErrOld) || errors.Is(err, format.ErrFrozen) {
		if objectFields.clearOptional(o); !o.hasFields() {
			return nil
		}
	}
	return err
}

// fitBucket is fit for a bucket whose settings a request changes.
func (g *gate) fitBucket(ctx context.Context, b *Bucket) error {
	if !bucketFields.anySet(b) {
		return nil
	}
	err := g.check(ctx)
	if errors.Is(err, format.ErrOld) || errors.Is(err, format.ErrFrozen) {
		bucketFields.clearOptional(b)
		return nil
	}
	return err
}

// admitSaved refuses a saved row that would lose its fields here.
func (g *gate) admitSaved(ctx context.Context, saved *Object) error {
	if !saved.hasFields() {
		return nil
	}
	if err := g.check(ctx); err != nil {
		return fmt.Errorf("the saved object has fields of a later format: %w", err)
	}
	if !saved.content.striped {
		return nil
	}
	now, _, err := format.Read(ctx, g.store)
	if err == nil && now < format.Stripes {
		err = format.ErrNoStripes
	}
	return err
}

// NewerFeature names something in a bucket's value or in a row's head that a store of the first format can't hold. It returns "" if there is nothing.
func NewerFeature(value []byte) string {
	const other = "a field of a later format"
	if len(value) > 1 && value[0] == headLayout && value[1]&flagFields != 0 {
		var o Object
		switch _, err := o.decodeBrief(value); {
		case err == nil && o.content.striped:
			return "stripes"
		case err == nil && o.HoldOff:
			return "a legal hold that is OFF"
		case err == nil && o.Encryption.KeyID != "":
			return "the ARN of its KMS key"
		case err == nil && o.Encryption.BucketKey:
			return "BucketKeyEnabled"
		}
		return other
	}
	if len(value) > 0 && (value[0] == aliasLayout || value[0] == markLayout || value[0] == noteLayout) {
		return "a record of weed import or of a link with another site"
	}
	if !IsExtended(value) {
		return ""
	}
	switch b, err := decodeBucket("", value); {
	case err != nil && value[0] != fieldsLayout: // damage is copied as it is
		return ""
	case err != nil:
	case b.Settings[settingWebsite] != "":
		return "a website"
	case b.Site.Role != "":
		return "a link with another site"
	case b.ForeignIDs || b.Importing || b.ImportedFrom != "":
		return "the records of weed import"
	case b.DropsSlash:
		return "the setting that drops a key's leading slash"
	case b.MFADeleteOff:
		return "the setting MfaDelete"
	case b.Encryption.BlocksNone:
		return "the blocked encryption type NONE"
	case !b.hasFields():
		return ""
	}
	return other
}
