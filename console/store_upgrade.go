package console

import (
	"context"
	"slices"
	"time"

	"weed/client/filer"
	"weed/internal/cluster/problems"
	"weed/internal/meta/format"
	"weed/internal/wire"
)

// offerUpgrades offers store.upgrade for each metadata store that has an older format, and can get the latest one.
// A store that does not respond gets no offer. The overview reports that problem.
func (v *visit) offerUpgrades() {
	ctx, cancel := context.WithTimeout(v.asking, time.Second)
	defer cancel()
	all, err := v.cfg.Client.Stores(ctx)
	if err != nil {
		return
	}
	filers, _ := v.filers(ctx)
	for _, s := range all.Stores {
		i := slices.IndexFunc(s.UsedBy, func(address string) bool { return slices.Contains(filers, address) })
		if i < 0 {
			continue
		}
		now, err := v.storeFormat(ctx, s.UsedBy[i])
		if err != nil || now.Format >= now.Latest || wire.RefusalOf(now.ObstacleKind, now.Obstacle) == wire.RefusedFrozen {
			continue
		}
		features := "Stripes, which speed up large objects in a store with erasure coding,"
		if format.Number(now.Format) < format.Fields {
			features = "Websites, mirrors, stripes and keys with a policy"
		}
		f := finding{Level: warning, What: "The metadata store (" + s.Location + ") has the format of an older release.",
			Then: features + " need the latest format. Upgrade the store under Actions below, when you no longer want to go back."}
		if now.Obstacle != "" {
			f.Then = "It can't be upgraded yet. " + problems.Sentence(now.Obstacle)
		} else {
			v.offer("upgradeStore")
			offered := &v.Forms[len(v.Forms)-1]
			offered.Fields = append(offered.Fields, field{Name: "filer", Value: s.UsedBy[i]})
			if len(all.Stores) > 1 {
				offered.Title += " (" + s.Location + ")"
			}
		}
		v.Findings = append(v.Findings, f)
	}
}

func (c *Console) storeFormat(ctx context.Context, address string) (filer.StoreFormat, error) {
	f, err := c.connect(ctx, address)
	if err != nil {
		return filer.StoreFormat{}, err
	}
	defer func() { _ = f.Close() }()
	return f.StoreFormat(ctx)
}
