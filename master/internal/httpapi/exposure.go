package httpapi

import (
	"slices"

	"weed/internal/wire"
)

// IsExposed reports whether this master leads a store that has S3 keys, and whose other ports are open to other machines.
func (api *Server) IsExposed() bool {
	t := api.leadership.Leading()
	if g := api.cfg.Guard; g == nil || !g.Exposed || t == nil {
		return false
	}
	// The masters do not know the keys of a gateway's configuration, but no gateway runs without keys.
	return len(t.Term.Machine.S3Keys().Keys) > 0 ||
		slices.ContainsFunc(t.Registry.Fronts.List(t.Term.Now(), t.Term.Cfg.Pulse), func(s wire.ServerOverview) bool { return s.Role == wire.RoleGateway })
}
