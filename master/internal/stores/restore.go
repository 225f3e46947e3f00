package stores

import (
	"weed/internal/wire"
)

// Records returns the known stores.
func (c *Controller) Records() []wire.StoreRecord {
	c.exchangeOnce()
	return c.book.known()
}

// Restore takes over the records of a backup, so that collections with locked versions stay protected. The other masters get them with the next exchange.
func (b *Book) Restore(records []wire.StoreRecord) error {
	for _, r := range records {
		b.put(wire.StoreRecord{ID: r.ID, Location: "a backup of " + r.Location, Locks: r.Locks})
	}
	return b.table.Save()
}

// IsRestoring reports whether the masters, or a running filer or gateway, know of an unfinished restore.
func (c *Controller) IsRestoring() bool { return c.restoring.Load() || c.term.Restore.IsUnfinished() }

func (c *Controller) noteRestoring() {
	restoring := false
	for _, u := range c.uses {
		restoring = restoring || u.Restoring
	}
	c.restoring.Store(restoring)
}
