package identity

import (
	"context"
	"errors"

	"weed/filer/store"
	"weed/internal/meta/kv/raw"
)

// heirSetting has the wire.StoreVerdict.Heir that has last caused a check.
const heirSetting = "heir"

// markUnchecked asks for a check of the metadata. It also rewrites a mark that is there, because a running check has begun too early.
func (i *Identity) markUnchecked(ctx context.Context, mark string) error {
	before, version, err := i.store.Setting(ctx, raw.SettingUnchecked)
	if string(before) == raw.UncheckedCookies {
		mark = raw.UncheckedCookies
	}
	if err == nil {
		_, err = i.store.SetSetting(ctx, raw.SettingUnchecked, version, []byte(mark))
	}
	return err
}

// NoteHeir asks for one check after the masters have lost records. heir is wire.StoreVerdict.Heir. It follows a Look.
func (i *Identity) NoteHeir(ctx context.Context, heir string) error {
	if heir == "" || heir == i.heir {
		return nil
	}
	if i.status.Empty { // it names no chunk, and a restore needs it without these settings
		i.heir = heir
		return nil
	}
	known, version, err := i.store.Setting(ctx, heirSetting)
	if err == nil && string(known) != heir {
		if err = i.markUnchecked(ctx, raw.UncheckedKeys); err == nil {
			_, err = i.store.SetSetting(ctx, heirSetting, version, []byte(heir))
		}
	}
	if err == nil {
		i.heir = heir
	} else if errors.Is(err, store.ErrConflict) { // another server was faster, as the next call finds
		return nil
	}
	return err
}
