package client

import (
	"context"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"weed/internal/wire"
)

// Disks lists the directories of all servers that are up. Masters up to release 0.3.0 give ErrNotFound.
func (c *Client) Disks(ctx context.Context) (list wire.DiskList, err error) {
	if err := c.askMaster(ctx, wire.PathDisks, &list); err != nil {
		return list, fmt.Errorf("list the disks: %w", err)
	}
	return list, nil
}

// CommandDisk has a volume server carry out a command for one of its directories. It is to be called until the answer is Done.
// A refusal is a *StatusError.
func (c *Client) CommandDisk(ctx context.Context, server string, command wire.DiskCommand) (answer wire.DiskAnswer, err error) {
	values := url.Values{"server": {server}, "dir": {command.Dir}}
	if command.Force {
		values.Set("force", "true")
	}
	if command.Volume != 0 {
		values.Set("volumeId", strconv.FormatUint(uint64(command.Volume), 10))
	}
	if err := c.tellMaster(ctx, "/disk/"+command.Op+"?"+values.Encode(), &answer); err != nil {
		return answer, fmt.Errorf("disk.%s on %s: %w", command.Op, server, err)
	}
	return answer, nil
}

// ReportDisk sends the state of a master's or a filer's directory to the leading master. It tries each master for at most patience.
// It returns the command that waits for the disk, or nil.
func (c *Client) ReportDisk(ctx context.Context, disk *wire.DiskReport, patience time.Duration) (_ *wire.DiskCommand, err error) {
	var order wire.DiskOrder
	for _, master := range c.cfg.Masters {
		within, cancel := context.WithTimeout(ctx, patience)
		err = c.PostJSON(within, master, wire.PathStateDisk, disk, &order)
		if cancel(); err == nil {
			break
		}
	}
	return order.Command, err
}

// ForgetVolume has the masters give up a volume of which no server has files. A refusal is a *StatusError.
func (c *Client) ForgetVolume(ctx context.Context, id uint32) error {
	if err := c.tellMaster(ctx, fmt.Sprint("/vol/forget?volumeId=", id), &struct{}{}); err != nil {
		return fmt.Errorf("forget volume %d: %w", id, err)
	}
	return nil
}
