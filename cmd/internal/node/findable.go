package node

import (
	"cmp"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/cmd/internal/local"
	"weed/master"
)

// beFindable lets the commands on this machine find a master, until stop is called. s has what only the caller knows.
func (n node) beFindable(m *master.Config, s local.Store, logger *slog.Logger) (stop func()) {
	s.Master, s.Peers = reachable(m.Bind), strings.Join(slices.Sorted(slices.Values(m.Peers)), ",")
	s.SecretFile = absolute(cmp.Or(n.secret.path(), s.SecretFile))
	return local.Announce(s.Master, func() local.Store {
		now := s
		if t := n.guard.Trust; t != nil {
			now.Secret = diskset.SecretText(t.LastSecret())
		}
		return now
	}, logger)
}

// localStore describes `weed server`, whose own secret is in dir.
func (p *serverPlan) localStore(dir string) local.Store {
	var dirs []string
	for _, d := range cli.SplitList(cmp.Or(p.flags.disks.list, p.flags.dirs)) {
		dirs = append(dirs, absolute(d))
	}
	s := local.Store{Dirs: strings.Join(dirs, ","), Displaced: p.flags.ports.moves["master.port"] != 0}
	if p.guard.Trust != nil && !p.secret.isGiven() {
		s.SecretFile = filepath.Join(dir, secretName)
	}
	if p.flags.isFiler {
		s.Filer = reachable(p.filer.Bind)
	}
	if p.gateway.serves {
		s.Gateway = reachable(p.gateway.cfg.Bind)
	}
	return s
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil && path != "" {
		return abs
	}
	return path
}
