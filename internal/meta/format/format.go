// Package format decides which releases may use a metadata store, and so which fields its rows may have.
//
// The format is a setting of the store, so backups and migrations carry it along with the rows. An engine locks older releases out in the commit
// that writes the setting, whoever writes it. A new store begins with the latest format. Only an operator raises the format of any
// other store, because a raised store has no way back.
package format

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"weed/filer/store"
	"weed/internal/meta/kv"
)

// Number is a format. It only grows.
type Number uint32

// The formats.
const (
	// First is the format of a store without the setting. Release 0.3.0 can use it.
	First Number = 1
	// Fields allows numbered fields in objects and buckets.
	Fields Number = 2
	// Stripes allows contents that are stored as stripes. The number 3 is KnowsSlash.
	Stripes Number = kv.StripesFormat
	// Latest is the format to which this release raises a store.
	Latest = Stripes
)

// LocksOut returns the last release that can't use a store of a format after the first.
func (n Number) LocksOut() string {
	if n >= Stripes {
		return "0.6.0"
	}
	return "0.3.0"
}

// Servers tell each other a Number that says what they know. It also grows for a feature that needs no new format of the whole store,
// because an older release refuses only the rows that use the feature.
const (
	// KnowsSlash is the first number of the servers that know buckets which drop a key's leading slash.
	KnowsSlash Number = 3
	// Known is the number of this release. A later format must be above it.
	Known = Stripes
)

// Setting is the name of the store's setting. Its value is the Number in decimal.
const Setting = kv.FormatKey

var (
	// ErrOld says that something can't be stored before the format is raised.
	ErrOld = errors.New("the metadata store still has the format of weed 0.3.0: upgrade all servers, and run store.upgrade in weed shell")
	// ErrNoStripes says that a saved row names stripes, and the store's format has none.
	ErrNoStripes = errors.New("the saved object is stored as stripes, and the format of this metadata store has none: " +
		"upgrade all servers, and run store.upgrade in weed shell")
	// ErrFrozen says that a kind of store has only the first format.
	ErrFrozen = errors.New("this kind of metadata store keeps the format of weed 0.3.0, and gets no new fields: " +
		"weed filer.migrate moves it to the embedded store or to PostgreSQL")
	// ErrInUse says that the format was not raised, because that would lock servers out.
	ErrInUse = errors.New("not all servers are known to be upgraded")
)

// Census is a store whose format can be raised. It knows the servers that use it.
type Census interface {
	// Outdated describes the servers that do not know a format, or that can't be asked.
	Outdated(ctx context.Context, to Number) ([]string, error)
}

// Read returns the format of a store, and the version of its setting.
func Read(ctx context.Context, s store.Store) (Number, store.Version, error) {
	text, version, err := s.Setting(ctx, Setting)
	if err != nil || version == 0 {
		return First, 0, err
	}
	n, err := strconv.ParseUint(string(text), 10, 32)
	if err != nil {
		return First, 0, fmt.Errorf("%w: its format is %.20q", store.ErrDamaged, text)
	}
	return Number(n), version, nil
}

// Check returns nil if a store could get a format now. c is nil for a frozen store. Errors: ErrFrozen, ErrInUse.
func Check(ctx context.Context, c Census, to Number) error {
	if c == nil {
		return ErrFrozen
	}
	outdated, err := c.Outdated(ctx, to)
	if err == nil && len(outdated) > 0 {
		err = fmt.Errorf("%w: %s", ErrInUse, strings.Join(outdated, "; "))
	}
	return err
}

// Raise gives a store the latest format. An older server that starts after the check is locked out like any later one. Errors: those of Check.
func Raise(ctx context.Context, s store.Store, c Census) error { return RaiseTo(ctx, s, c, Latest) }

// RaiseTo is Raise for any format. It lowers none.
func RaiseTo(ctx context.Context, s store.Store, c Census, to Number) error {
	now, version, err := Read(ctx, s)
	if err != nil || now >= to {
		return err
	}
	if err := Check(ctx, c, to); err != nil {
		return err
	}
	_, err = s.SetSetting(ctx, Setting, version, strconv.AppendUint(nil, uint64(to), 10))
	return err
}
