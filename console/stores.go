package console

import "weed/internal/wire"

// storeFindings returns the leader's warnings about metadata stores.
func storeFindings(o *wire.Overview) (all []finding) {
	for _, w := range o.StoreWarnings {
		f := finding{Level: warning, What: w.What, Then: w.Advice}
		if w.Kind == wire.StoreMissing || w.Kind == wire.StoreShared { // some files can't be read
			f.Level = bad
		}
		all = append(all, f)
	}
	return all
}
