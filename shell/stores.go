package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"weed/client"
	"weed/internal/meta/format"
	"weed/internal/wire"
)

var storeCommands = []Spec{
	storeSurviveSpec,
	{
		Name: "store.list", Short: "List the metadata stores of filers and gateways, with warnings about them.",
		Long:    "A store is known once it has held an entry. The masters refuse an empty store in the place of a known store.",
		Example: "store.list -json",
		New:     func() Command { return new(storeList) },
	},
	{
		Name: "store.forget", Args: "id", Short: "Give up a metadata store that is gone permanently.",
		Long: "The warning about the store ends, and an empty store may take its place. Nothing is deleted: the chunks of its\n" +
			"files stay on the volumes. If a server starts with the store again, the store is known again.",
		Example: "store.forget 5f0c2a9e41d7b386", Complete: completeStores,
		New: func() Command { return new(storeForget) },
	},
	{
		Name: "store.upgrade", Short: "Raise the format of the metadata store, once all servers are upgraded.",
		Long: "A store from 0.6.0 or earlier needs this for stripes. A store from 0.4.0 or earlier also needs it for websites, mirrors, imports\n" +
			"and keys with a policy. A new store has the latest format. Releases up to 0.6.0 can no longer use the store afterwards, and there\n" +
			"is no way back. The command changes nothing while a server of such a release uses the store.",
		Example: "store.upgrade -yes", New: func() Command { return new(storeUpgrade) },
	},
}

type storeList struct {
	noArgs
	output
}

func (c *storeList) Run(ctx context.Context, e *Env) error {
	all, err := e.Client.Stores(ctx)
	if err != nil {
		return err
	}
	return c.print(e, all, func(w io.Writer) {
		if len(all.Stores) == 0 {
			fmt.Fprintln(w, "No filer or gateway has reported a metadata store.")
			return
		}
		t := newTable("STORE", "STATE", "COPIES", "USED BY", "LOCATION")
		for _, s := range all.Stores {
			state, copies, users := "empty", "-", "no server"
			if s.Known {
				state = "known"
			}
			if s.Copies > 0 {
				copies = strconv.Itoa(s.Copies)
			}
			if len(s.UsedBy) > 0 {
				users = strings.Join(s.UsedBy, ",")
			}
			t.add(s.ID, state, copies, users, s.Location)
		}
		t.write(w)
		writeStoreWarnings(w, all.Warnings)
	})
}

type storeForget struct {
	output
	consent
	id string
}

func (c *storeForget) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
}

func (c *storeForget) Check(args []string) (err error) {
	c.id, err = oneArg(args, "the id of a store is")
	return err
}

func (c *storeForget) Run(ctx context.Context, e *Env) error {
	all, err := e.Client.Stores(ctx)
	if err != nil {
		return err
	}
	// The leader refuses other stores, and says why.
	if i := slices.IndexFunc(all.Stores, func(s wire.StoreStatus) bool { return s.ID == c.id && len(s.UsedBy) == 0 }); i >= 0 {
		plan := fmt.Sprintf("This gives up the store %s (%s). An empty store may then take its place", c.id, all.Stores[i].Location)
		if err := c.obtain(ctx, e, plan); err != nil {
			return err
		}
	}
	if err := e.Client.ForgetStore(ctx, c.id); err != nil {
		return err
	}
	return c.print(e, map[string]string{"forgotten": c.id}, func(w io.Writer) { fmt.Fprintf(w, "The store %s is forgotten.\n", c.id) })
}

type storeUpgrade struct {
	noArgs
	output
	consent
}

func (c *storeUpgrade) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
}

func (c *storeUpgrade) Run(ctx context.Context, e *Env) error {
	now, err := e.Filer.StoreFormat(ctx)
	if errors.Is(err, client.ErrNotFound) || err == nil && now.Latest == 0 {
		return errors.New("this filer runs an older release: upgrade all servers first")
	}
	if err == nil && now.Obstacle != "" {
		err = errors.New(now.Obstacle)
	}
	if err == nil && now.Format < now.Latest {
		older := format.Number(now.Latest).LocksOut()
		if err = c.obtain(ctx, e, "This raises the format of the metadata store. Releases up to "+older+" can't use the store afterwards, and there is no way back"); err == nil {
			now, err = e.Filer.UpgradeStore(ctx)
		}
	}
	if err != nil {
		return err
	}
	return c.print(e, now, func(w io.Writer) {
		fmt.Fprintf(w, "The metadata store has format %d, which is the latest.\n", now.Format)
	})
}

func completeStores(ctx context.Context, e *Env) (ids []string, err error) {
	all, err := e.Client.Stores(ctx)
	for _, s := range all.Stores {
		ids = append(ids, s.ID)
	}
	return ids, err
}

// storeWarnings returns the leader's warnings for the output of other commands. Those commands also work without a leader, and
// with masters of earlier releases, so a failure means no warnings.
func storeWarnings(ctx context.Context, e *Env) []wire.StoreWarning {
	if e.Client == nil { // a shell for a filer alone
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	all, _ := e.Client.Stores(ctx)
	return all.Warnings
}

func writeStoreWarnings(w io.Writer, warnings []wire.StoreWarning) {
	for _, warning := range warnings {
		fmt.Fprintf(w, "Warning: %s %s\n", warning.What, warning.Advice)
	}
}
