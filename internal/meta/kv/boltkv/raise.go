package boltkv

import (
	"errors"

	"go.etcd.io/bbolt"

	"weed/filer/store"
	"weed/internal/disk/reserve"
	"weed/internal/meta/kv"
)

// raisedFormat is the format of a file that has the setting kv.FormatKey. Its bytes are laid out as in format 5, and release 0.3.0 refuses it.
const raisedFormat = 6

// stripesFormat is raisedFormat for a setting that allows stripes. Releases up to 0.6.0 refuse it.
const stripesFormat = 7

var errRaised = errors.New("this store was created by weed 0.5.0 or later, or store.upgrade has raised its format: older releases can't read its rows")

func setsFormat(w kv.Write) bool { return w.Table == kv.Settings && w.Key == kv.FormatKey }

// formatFor returns the format of a file whose setting kv.FormatKey has a value, or is nil.
func formatFor(setting []byte) uint64 {
	switch {
	case setting == nil:
		return format
	case kv.AllowsStripes(setting):
		return stripesFormat
	}
	return raisedFormat
}

// raise must come before the setting is logged: an older release would replay the log into a file that it can open.
func (f *file) raise(to uint64) error {
	if f.legacy {
		return errors.New("filer.db still has the format of an older release: the log of the last start says why")
	}
	return f.setFormat(to)
}

func (f *file) setFormat(number uint64) error {
	return f.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte(metaName)).Put(formatKey, key64(number)) })
}

// Raised reports whether older releases are locked out of the store.
func (e *Engine) Raised() bool { return e.lockout.Load() >= raisedFormat }

// AllowsStripes reports whether the releases up to 0.6.0 are locked out, too.
func (e *Engine) AllowsStripes() bool { return e.lockout.Load() >= stripesFormat }

// findRaised is for the start. A member's file has the setting without the format if an older release has applied that commit.
func (e *Engine) findRaised() error {
	has, needs := uint64(format), uint64(format)
	err := errors.Join(
		e.db.inspect(func(s *snapshot) error { has = max(has, s.format); return nil }),
		e.View(e.life, func(r kv.Reader) error { needs = formatFor(r.Get(kv.Settings, kv.FormatKey)); return nil }))
	if e.lockout.Store(max(has, needs)); err == nil && needs > has && !e.db.legacy && e.db.knownDamage() == nil {
		err = e.db.raise(needs)
	}
	if errors.Is(err, store.ErrDamaged) || reserve.IsNoSpace(err) { // such a store still serves
		return nil
	}
	return err
}
