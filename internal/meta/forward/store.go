package forward

import (
	"context"
	"fmt"
	"time"

	"weed/filer/store"
)

var (
	_ store.ContentStore = (*Client)(nil)
	_ store.Checker      = (*Client)(nil)
	_ store.Replicated   = (*Client)(nil)
	_ store.Degradable   = (*Client)(nil)
	_ store.SpreadStore  = (*Client)(nil)
	_ store.SharedReads  = (*Client)(nil)
)

// The arguments and results that are more than one value.
type (
	listArgs struct {
		Dir  store.Path
		Opts store.ListOptions
	}
	putArgs struct {
		Path    store.Path
		Was     store.Version
		Record  store.Record
		Effects store.Effects
	}
	removeArgs struct {
		Path    store.Path
		Was     store.Version
		Effects store.Effects
	}
	renameArgs struct {
		From, To    store.Path
		Was, Target store.Version
		Value       []byte
		Effects     store.Effects
	}
	// nameAndCount is a drop's ID and a limit, or a claim's ID and a number of fids.
	nameAndCount struct {
		Name  string
		Count int
	}
	renewArgs struct {
		Owner string
		Until time.Time
	}
	// namedValue is a setting or a bucket.
	namedValue struct {
		Name    string
		Version store.Version
		Value   []byte
	}
)

// The numbers are part of the protocol.
var (
	opFind = define(1, reads, func(ctx context.Context, l leader, path *store.Path) (store.Record, error) {
		return l.Store.Find(ctx, *path)
	})
	opList = define(2, reads, func(ctx context.Context, l leader, a *listArgs) ([]store.Record, error) {
		return l.Store.List(ctx, a.Dir, a.Opts)
	})
	opPut = define(3, changes, func(ctx context.Context, l leader, a *putArgs) (store.Version, error) {
		return l.Store.Put(ctx, a.Path, a.Was, a.Record, a.Effects)
	})
	opRemove = defineChange(4, func(ctx context.Context, l leader, a *removeArgs) error {
		return l.Store.Remove(ctx, a.Path, a.Was, a.Effects)
	})
	opRemoveTree = defineChange(5, func(ctx context.Context, l leader, a *removeArgs) error {
		return l.Store.RemoveTree(ctx, a.Path, a.Was)
	})
	opRename = define(6, changes, func(ctx context.Context, l leader, a *renameArgs) (store.Version, error) {
		return l.Store.Rename(ctx, a.From, a.Was, a.To, a.Target, a.Value, a.Effects)
	})
	opMoves = define(7, reads, func(ctx context.Context, l leader, _ *none) (uint64, error) { return l.Store.Moves(ctx) })
	opSweep = define(8, changes, func(ctx context.Context, l leader, limit *int) (store.Swept, error) {
		return l.Store.Sweep(ctx, *limit)
	})
	opDrops = define(9, reads, func(ctx context.Context, l leader, a *nameAndCount) ([]store.Drop, error) {
		return l.Store.Drops(ctx, a.Name, a.Count)
	})
	opAddDrops    = defineChange(10, func(ctx context.Context, l leader, fids *[]string) error { return l.Store.AddDrops(ctx, *fids) })
	opDropped     = defineChange(11, func(ctx context.Context, l leader, drops *[]store.Drop) error { return l.Store.Dropped(ctx, *drops) })
	opAddClaim    = defineChange(12, func(ctx context.Context, l leader, claim *store.Claim) error { return l.Store.AddClaim(ctx, *claim) })
	opRenewClaims = defineChange(13, func(ctx context.Context, l leader, a *renewArgs) error {
		return l.Store.RenewClaims(ctx, a.Owner, a.Until)
	})
	opClaims       = define(14, reads, func(ctx context.Context, l leader, _ *none) ([]store.Claim, error) { return l.Store.Claims(ctx) })
	opAbandon      = defineChange(15, func(ctx context.Context, l leader, uses *[]store.Use) error { return l.Store.Abandon(ctx, *uses) })
	opReleaseClaim = defineChange(16, func(ctx context.Context, l leader, a *nameAndCount) error {
		return l.Store.ReleaseClaim(ctx, a.Name, a.Count)
	})
	opSetting = define(17, reads, func(ctx context.Context, l leader, name *string) (v namedValue, err error) {
		v.Value, v.Version, err = l.Store.Setting(ctx, *name)
		return v, err
	})
	opSetSetting = define(18, changes, func(ctx context.Context, l leader, a *namedValue) (store.Version, error) {
		return l.Store.SetSetting(ctx, a.Name, a.Version, a.Value)
	})
	opPing  = define(19, reads, func(ctx context.Context, l leader, _ *none) (none, error) { return none{}, l.Store.Ping(ctx) })
	opCheck = define(20, reads, func(ctx context.Context, l leader, _ *none) (none, error) { return none{}, l.Can.Checker.Check(ctx) })
	opHeld  = define(heldID, reads, func(ctx context.Context, l leader, fids *[]string) ([]string, error) {
		return l.server.held(ctx, *fids)
	})
)

// heldID is also the number of the server's call to its clients.
const heldID = 21

// Find implements store.Store.
func (c *Client) Find(ctx context.Context, path store.Path) (store.Record, error) {
	return opFind.call(ctx, c, path)
}

// List implements store.Store.
func (c *Client) List(ctx context.Context, dir store.Path, opts store.ListOptions) ([]store.Record, error) {
	return opList.call(ctx, c, listArgs{dir, opts})
}

// Put implements store.Store.
func (c *Client) Put(ctx context.Context, path store.Path, was store.Version, record store.Record, effects store.Effects) (store.Version, error) {
	return opPut.call(ctx, c, putArgs{path, was, record, effects})
}

// Remove implements store.Store.
func (c *Client) Remove(ctx context.Context, path store.Path, was store.Version, effects store.Effects) error {
	return opRemove.exec(ctx, c, removeArgs{path, was, effects})
}

// RemoveTree implements store.Store.
func (c *Client) RemoveTree(ctx context.Context, path store.Path, was store.Version) error {
	return opRemoveTree.exec(ctx, c, removeArgs{Path: path, Was: was})
}

// Rename implements store.Store.
func (c *Client) Rename(ctx context.Context, from store.Path, was store.Version, to store.Path, target store.Version, value []byte,
	effects store.Effects) (store.Version, error) {
	return opRename.call(ctx, c, renameArgs{From: from, To: to, Was: was, Target: target, Value: value, Effects: effects})
}

// Moves implements store.Store.
func (c *Client) Moves(ctx context.Context) (uint64, error) { return opMoves.call(ctx, c, none{}) }

// Sweep implements store.Store.
func (c *Client) Sweep(ctx context.Context, limit int) (store.Swept, error) {
	return opSweep.call(ctx, c, limit)
}

// Drops implements store.Store.
func (c *Client) Drops(ctx context.Context, after string, limit int) ([]store.Drop, error) {
	return opDrops.call(ctx, c, nameAndCount{after, limit})
}

// AddDrops implements store.Store.
func (c *Client) AddDrops(ctx context.Context, fids []string) error {
	return opAddDrops.exec(ctx, c, fids)
}

// Dropped implements store.Store.
func (c *Client) Dropped(ctx context.Context, drops []store.Drop) error {
	return opDropped.exec(ctx, c, drops)
}

// AddClaim implements store.Store.
func (c *Client) AddClaim(ctx context.Context, claim store.Claim) error {
	return opAddClaim.exec(ctx, c, claim)
}

// RenewClaims implements store.Store.
func (c *Client) RenewClaims(ctx context.Context, owner string, until time.Time) error {
	return opRenewClaims.exec(ctx, c, renewArgs{owner, until})
}

// Claims implements store.Store.
func (c *Client) Claims(ctx context.Context) ([]store.Claim, error) {
	return opClaims.call(ctx, c, none{})
}

// Abandon implements store.Store.
func (c *Client) Abandon(ctx context.Context, uses []store.Use) error {
	return opAbandon.exec(ctx, c, uses)
}

// ReleaseClaim implements store.Store.
func (c *Client) ReleaseClaim(ctx context.Context, id string, first int) error {
	return opReleaseClaim.exec(ctx, c, nameAndCount{id, first})
}

// Setting implements store.Store.
func (c *Client) Setting(ctx context.Context, name string) ([]byte, store.Version, error) {
	v, err := opSetting.call(ctx, c, name)
	return v.Value, v.Version, err
}

// SetSetting implements store.Store.
func (c *Client) SetSetting(ctx context.Context, name string, was store.Version, value []byte) (store.Version, error) {
	return opSetSetting.call(ctx, c, namedValue{name, was, value})
}

// Ping implements store.Store.
func (c *Client) Ping(ctx context.Context) error { return opPing.exec(ctx, c, none{}) }

// Check implements store.Checker. It checks the leader's copy, which is the one that is read.
func (c *Client) Check(ctx context.Context) error { return opCheck.exec(ctx, c, none{}) }

// Damage implements store.Checker. A damaged member leads only if it is alone.
func (c *Client) Damage() error {
	if p := c.current.Load(); p != nil && p.status.Damage != "" {
		return fmt.Errorf("%w: at %s: %s", store.ErrDamaged, p.address, p.status.Damage)
	}
	return nil
}

// TakesContents implements store.ContentStore.
func (c *Client) TakesContents() bool { return c.last.Load().status.TakesContents }

// Copies implements store.Replicated.
func (c *Client) Copies() int { return c.last.Load().status.Copies }

// Degraded implements store.Degradable.
func (c *Client) Degraded() string { return c.last.Load().status.Degraded }

// Unsound returns the members that Degraded names. A leader up to 0.5.0 reports none.
func (c *Client) Unsound() []string { return c.last.Load().status.Unsound }

// Spread implements store.SpreadStore.
func (c *Client) Spread() store.Spread { return c.last.Load().status.Spread }

// ShareReads implements store.SharedReads.
func (c *Client) ShareReads(reading func(fids []string) []string) { c.reading.Store(&reading) }

// BeingRead implements store.SharedReads.
func (c *Client) BeingRead(ctx context.Context, fids []string) ([]string, error) {
	return opHeld.call(ctx, c, fids)
}
