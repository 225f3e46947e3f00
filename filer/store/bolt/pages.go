package bolt

import (
	"fmt"
	"math"

	"go.etcd.io/bbolt"
)

// listedPages is for how many free pages of the file, a GiB of them, each transaction writes the list: 2 MiB. With a list the file
// opens at once; without one all pages are read, which takes minutes where there are many and the disk is slow.
const listedPages = 1 << 18

// choosePages decides whether the transaction that calls it writes the list of free pages: not if there are more than so many.
func (s *Store) choosePages(most int) {
	now := s.db.Stats()
	s.db.NoFreelistSync = now.FreePageN+now.PendingPageN > most
	s.unlisted.Store(s.db.NoFreelistSync)
}

// listPages writes the list of free pages before the end, however long it is, if the last transaction has not.
func (s *Store) listPages() error {
	if !s.unlisted.Load() || s.db.knownDamage() != nil {
		return nil
	}
	err := s.db.Update(func(*bbolt.Tx) error { s.choosePages(math.MaxInt); return nil })
	if err != nil {
		return fmt.Errorf("list the free pages of %s: %w", s.db.Path(), err)
	}
	return nil
}
