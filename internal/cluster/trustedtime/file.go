package trustedtime

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"log/slog"
	"time"

	"weed/internal/wire"
)

// VolumeFile is the name of the file in each directory of a volume server.
const VolumeFile = ".weed.clock"

const (
	lookEvery  = time.Minute      // how often Keep compares the two times
	retryEvery = 2 * time.Second  // how often Keep repeats a save that has failed
	saveTime   = 10 * time.Second // how long Keep waits for a save
)

var errHangs = errors.New("the disk does not respond")

// Encode returns a file for Load. It adds a checksum, because one flipped bit could move the time by years.
func Encode(t wire.TrustedTime) []byte {
	line := fmt.Appendf(nil, "%d %d %d ", t.Time, t.Since, t.Confirmations)
	return fmt.Appendf(line, "%08x\n", crc32.ChecksumIEEE(line))
}

func decode(file []byte) (t wire.TrustedTime, ok bool) {
	_, err := fmt.Sscan(string(file), &t.Time, &t.Since, &t.Confirmations)
	return t, err == nil && isValid(t) && bytes.Equal(file, Encode(t))
}

// Load recalls the best of the files that Keep has saved. It returns false if none is intact.
func (c *Clock) Load(now time.Time, files ...[]byte) bool {
	var best wire.TrustedTime
	for _, file := range files {
		if t, ok := decode(file); ok && outranks(t, best) {
			best = t
		}
	}
	best.Lags = true
	c.Recall(best, now)
	return isValid(best)
}

// Unsaved reports whether the last save of Keep has failed, or hangs.
func (c *Clock) Unsaved() bool { return c.unsaved.Load() }

// withTimeout keeps a disk that hangs from blocking the stop of a server. A write can't be cancelled, so its goroutine is left behind.
// No other save begins before that write has ended.
func withTimeout(save func(file []byte) error) func(file []byte) error {
	busy := make(chan struct{}, 1)
	return func(file []byte) error {
		select {
		case busy <- struct{}{}:
		default:
			return errHangs
		}
		result := make(chan error, 1)
		go func() {
			err := save(file)
			<-busy
			result <- err
		}()
		select {
		case err := <-result:
			return err
		case <-time.After(saveTime):
			return errHangs
		}
	}
}

// Keep saves the trusted time at once, in each interval, after a confirmation, and when ctx ends. It also logs when a doubt begins and ends.
// save is nil for a server without a directory.
func (c *Clock) Keep(ctx context.Context, machine func() time.Time, log *slog.Logger, interval time.Duration, save func(file []byte) error) {
	if save != nil {
		save = withTimeout(save)
	}
	var saved wire.TrustedTime
	for doubted := false; ; {
		now, ends, wait := machine(), ctx.Err() != nil, lookEvery
		// This follows small jumps permanently, so that many short sleeps don't add up to a doubt.
		c.change(now, func(own wire.TrustedTime) wire.TrustedTime { return own })
		if c.InDoubt(now) != doubted {
			if doubted = !doubted; doubted {
				log.Warn("the clock has jumped, so data expires by the trusted time: weed status says what to do",
					"clock", now.UTC().Format(time.RFC3339), "trusted", c.Trusted(now).UTC().Format(time.RFC3339))
			} else {
				log.Info("the clock is trusted again")
			}
		}
		if t := c.Reading(now); save != nil && isValid(t) && (ends || c.Unsaved() || differ(t, saved, interval)) {
			err := save(Encode(t))
			if err != nil && !c.Unsaved() {
				log.Warn("the trusted time was not saved: after a restart the clock may need a confirmation", "error", err)
			}
			c.unsaved.Store(err != nil)
			if err == nil {
				saved = t
			} else {
				wait = retryEvery
			}
		}
		if ends {
			return
		}
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		case <-c.changed:
		}
	}
}
