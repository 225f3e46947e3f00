package objects_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"weed/filer/objects"
	"weed/internal/cluster/trustedtime"
	"weed/internal/wire"
)

// trust gives the buckets a trusted time, which must be far ahead of the machine's clock.
func (x *fixture) trust(at time.Time, lags bool) {
	x.WithClock(trustedtime.New()).Clock().Follow(wire.TrustedTime{Time: at.UnixMilli(), Since: 1, Lags: lags}, time.Now())
}

func TestALaggingTimeShortensNoRetention(t *testing.T) {
	x, trusted := start(t), time.Now().AddDate(10, 0, 0)
	x.configure(func(b *objects.Bucket) {
		b.Versioning, b.Locking = objects.Enabled, objects.Locking{Enabled: true, Mode: objects.Compliance, Days: 2}
	})
	x.trust(trusted, true)
	if o := x.put("k", "x", objects.PutOptions{}); o.Lock.Until.Sub(trusted) < 31*24*time.Hour || o.Modified.Sub(trusted) > time.Hour {
		t.Errorf("at %v: modified %v, retained until %v", trusted, o.Modified, o.Lock.Until)
	}
}

func TestAnUnsetClockDatesNoObject(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { // its clock shows the year 2000
		x, truth := start(t), time.Now().AddDate(30, 0, 0)
		clock := x.WithClock(trustedtime.NewAwaiting()).Clock()
		if _, err := x.Put(ctx, "b", &objects.Object{Key: "k"}, strings.NewReader("x"), -1, objects.PutOptions{}); !errors.Is(err, trustedtime.ErrUnknown) {
			t.Errorf("without a master: %v", err)
		}
		time.AfterFunc(time.Second, func() { clock.Follow(wire.TrustedTime{Time: truth.UnixMilli(), Since: 1}, time.Now()) })
		if o := x.put("k", "x", objects.PutOptions{}); o.Modified.Before(truth) {
			t.Errorf("a master has responded during the write: %v", o.Modified)
		}
	})
}

func TestARewindBelievesNoDateOfTheFuture(t *testing.T) {
	// The digits are the dates of a key's versions, in years from now. The rewind goes to the year 2, and runs in the year 4.
	for dates, want := range map[string]objects.RewindAction{
		"9": objects.RewindGone, "19": objects.RewindGone, "193": objects.RewindGone,
		"139": objects.RewindRestore, "913": objects.RewindRestore, "39": objects.RewindDelete,
	} {
		x := start(t)
		x.configure(func(b *objects.Bucket) { b.Versioning = objects.Enabled })
		for _, year := range dates {
			x.trust(time.Now().AddDate(int(year-'0'), 0, 0), false)
			x.put("k", strings.Repeat("x", int(year-'0')), objects.PutOptions{})
		}
		x.trust(time.Now().AddDate(4, 0, 0), false)
		keys, _, err := x.Versions().Rewind(ctx, "b", objects.RewindOptions{To: time.Now().AddDate(2, 0, 0), DryRun: true})
		if err != nil || len(keys) != 1 || keys[0].Action != want {
			t.Errorf("%s: %+v, %v, want %s", dates, keys, err, want)
		}
	}
}
