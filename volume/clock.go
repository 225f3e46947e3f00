package volume

import (
	"context"
	"time"

	"weed/internal/cluster/trustedtime"
	"weed/storage"
)

// saveClockEvery is long, so that idle disks may sleep. The saved time counts only from a start to the first heartbeat.
const saveClockEvery = 24 * time.Hour

func (s *Server) stamp() time.Time  { return s.node.Clock.Stamp(s.cfg.Now()) }
func (s *Server) latest() time.Time { return s.node.Clock.Latest(s.cfg.Now()) }
func (s *Server) cutoff() time.Time { return s.node.Clock.Cutoff(s.cfg.Now()) }

func (s *Server) loadClock(store *storage.Store) {
	if files, err := store.KeptFiles(trustedtime.VolumeFile); !s.node.Clock.Load(s.cfg.Now(), files...) && (err != nil || len(files) > 0) {
		s.cfg.Logger.Warn("the trusted time can't be read: it is taken from the masters", "file", trustedtime.VolumeFile, "error", err)
	}
}

func (s *Server) keepClock(ctx context.Context) {
	s.node.Clock.Keep(ctx, s.cfg.Now, s.cfg.Logger, saveClockEvery, func(file []byte) error { return s.node.Store.KeepFile(trustedtime.VolumeFile, file) })
}
