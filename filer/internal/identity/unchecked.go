package identity

import (
	"context"
	"errors"

	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/kv/raw"
)

// heirSetting has the own store id of the masters that have last taken the store over.
const heirSetting = "heir"

// markUnchecked asks for a check of the metadata. It also rewrites a mark that is there, because a running check has begun too early.
func (i *Identity) markUnchecked(ctx context.Context) error {
	_, version, err := i.store.Setting(ctx, raw.SettingUnchecked)
	if err == nil {
		_, err = i.store.SetSetting(ctx, raw.SettingUnchecked, version, []byte("1"))
	}
	return err
}

// NoteHeir asks for one check after masters without records have taken the store over. heir is wire.StoreVerdict.OwnLine. It follows a Look.
func (i *Identity) NoteHeir(ctx context.Context, heir clusterid.Line) error {
	if heir == 0 || heir == i.heir {
		return nil
	}
	if i.status.Empty { // it names no chunk, and a restore needs it without these settings
		i.heir = heir
		return nil
	}
	known, version, err := i.store.Setting(ctx, heirSetting)
	if err == nil && string(known) != heir.String() {
		if err = i.markUnchecked(ctx); err == nil {
			_, err = i.store.SetSetting(ctx, heirSetting, version, []byte(heir.String()))
		}
	}
	if err == nil {
		i.heir = heir
	} else if errors.Is(err, store.ErrConflict) { // another server was faster, as the next call finds
		return nil
	}
	return err
}
