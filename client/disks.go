package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"syscall"
	"time"

	"weed/internal/wire"
)

// Disks lists the directories of all servers that are up. Masters up to release 0.3.0 give ErrNotFound.
func (c *Client) Disks(ctx context.Context) (list wire.DiskList, err error) {
	if err := despiteHangups(ctx, c.patience(), func() error { return c.askMaster(ctx, wire.PathDisks, &list) }); err != nil {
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
	if err := despiteHangups(ctx, c.patience(), func() error { return c.tellMaster(ctx, "/disk/"+command.Op+"?"+values.Encode(), &answer) }); err != nil {
		return answer, fmt.Errorf("disk.%s on %s: %w", command.Op, server, err)
	}
	return answer, nil
}

// despiteHangups repeats a call whose connection the master has closed, as Config.RetryWait allows. An operator sends commands for a disk
// when that disk has failed, and a master on it may end at that moment. With -disks, the same address then leads to another master.
func despiteHangups(ctx context.Context, p patience, call func() error) error {
	for {
		err := call()
		hungUp := errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.ECONNRESET)
		if !hungUp || !p.sleep(ctx, electionPause) {
			return err
		}
	}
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
