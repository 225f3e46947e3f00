package identity

import (
	"context"
	"errors"
	"strconv"

	"weed/filer/store"
	"weed/internal/meta/kv/raw"
)

// Each of these settings has the value that has last caused a check.
const (
	heirSetting     = "heir"     // wire.StoreVerdict.Heir
	timelineSetting = "timeline" // of the database, in decimal; missing for the first timeline
)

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
	if heir == "" {
		return nil
	}
	return i.checkOnChange(ctx, heirSetting, heir, &i.heir)
}

// NoteTimeline asks for one check after each failover of the database, which may bring back entries whose chunks are deleted. It follows a Look.
func (i *Identity) NoteTimeline(ctx context.Context, timeline int64) error {
	if timeline == 1 { // no failover leads here
		return nil
	}
	return i.checkOnChange(ctx, timelineSetting, strconv.FormatInt(timeline, 10), &i.timeline)
}

// checkOnChange marks the store as unchecked if a setting differs from value, and then updates the setting. handled caches the last value
// for which that was done.
func (i *Identity) checkOnChange(ctx context.Context, setting, value string, handled *string) error {
	if value == *handled {
		return nil
	}
	if i.status.Empty { // it names no chunk, and a restore needs it without these settings
		*handled = value
		return nil
	}
	known, version, err := i.store.Setting(ctx, setting)
	if err == nil && string(known) != value {
		if err = i.markUnchecked(ctx, raw.UncheckedKeys); err == nil {
			_, err = i.store.SetSetting(ctx, setting, version, []byte(value))
		}
	}
	if err == nil {
		*handled = value
	} else if errors.Is(err, store.ErrConflict) { // another server was faster, as the next call finds
		return nil
	}
	return err
}
