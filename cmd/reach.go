package cmd

import (
	"context"
	"errors"
	"fmt"

	"weed/client"
	"weed/client/filer"
)

// nameServer adds to an error that says that there is no master, or no room, what to do about it.
func nameServer(err error) error {
	var none *client.NoMasterError
	switch {
	case errors.As(err, &none):
		return fmt.Errorf("%w; start the master, or name another with -master=host:port", none)
	case errors.Is(err, client.ErrNoFreeVolumes):
		return fmt.Errorf("%w Start a volume server, or one with a larger -max", err)
	}
	return err
}

// findFiler makes sure that a filer answers, so that a copy fails with one line and not with one for each file.
func findFiler(ctx context.Context, c *filer.Client) error {
	_, err := c.Stat(ctx, "/")
	var none *filer.NoFilerError
	if errors.As(err, &none) {
		return fmt.Errorf("%w; the last argument names it", none)
	}
	return nil // what else is wrong is told of each file
}
