package volume

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"weed/storage"
)

// lifeName is the file in each directory with the number of the server's last life. livesApart is more than the promises
// that one life can ask for, each of which has a number, too.
const (
	lifeName   = ".weed.life"
	livesApart = 1 << 40
)

// nextLife returns a number for this life of the server that is higher than those of all before. It is the time, unless the
// clock was set back: other servers take what comes from a lower number for a message of an earlier life.
func (s *Server) nextLife(store *storage.Store) uint64 {
	now := uint64(time.Now().UnixNano())
	if s.node.Clock.InDoubt(s.cfg.Now()) { // a number of the future would outlast the wrong clock
		now = uint64(s.cutoff().UnixNano())
	}
	life := now
	contents, err := store.KeptFiles(lifeName)
	for _, content := range contents {
		last, e := strconv.ParseUint(strings.TrimSpace(string(content)), 10, 63)
		if e != nil {
			err = errors.Join(err, e)
			continue
		}
		// The number runs ahead of the clock only if that was set back. A server whose disk is replaced begins with the time
		// again, and would be ignored if its last number were higher.
		if last >= now {
			life = max(life, last+livesApart)
		}
	}
	if err = errors.Join(err, store.KeepFile(lifeName, fmt.Appendln(nil, life))); err != nil {
		s.cfg.Logger.Error("the number of this start is not in all directories: do not set the clock back", "error", err)
	}
	return life
}
