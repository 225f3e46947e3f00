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

var errRaised = errors.New("this store was created by weed 0.5.0 or later, or store.upgrade has raised its format: older releases can't read its rows")

func raises(w kv.Write) bool {
	return w.Table == kv.Settings && w.Key == kv.FormatKey && w.Value != nil
}

func lowers(w kv.Write) bool {
	return w.Table == kv.Settings && w.Key == kv.FormatKey && w.Value == nil
}

// raise must come before the setting is logged: an older release would replay the log into a file that it can open.
func (f *file) raise() error {
	if f.legacy {
		return errors.New("filer.db still has the format of an older release: the log of the last start says why")
	}
	return f.setFormat(raisedFormat)
}

func (f *file) setFormat(number uint64) error {
	return f.Update(func(tx *bbolt.Tx) error { return tx.Bucket([]byte(metaName)).Put(formatKey, key64(number)) })
}

// Raised reports whether older releases are locked out of the store.
func (e *Engine) Raised() bool { return e.raised.Load() }

// findRaised is for the start. A member's file has the setting without the format if an older release has applied that commit.
func (e *Engine) findRaised() error {
	var hasFormat, hasSetting bool
	err := errors.Join(
		e.db.inspect(func(s *snapshot) error { hasFormat = s.format == raisedFormat; return nil }),
		e.View(e.life, func(r kv.Reader) error { hasSetting = r.Get(kv.Settings, kv.FormatKey) != nil; return nil }))
	if e.raised.Store(hasFormat || hasSetting); err == nil && hasSetting && !hasFormat && !e.db.legacy && e.db.knownDamage() == nil {
		err = e.db.raise()
	}
	if errors.Is(err, store.ErrDamaged) || reserve.IsNoSpace(err) { // such a store still serves
		return nil
	}
	return err
}
