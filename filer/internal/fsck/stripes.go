package fsck

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"weed/client"
	"weed/filer/codec"
	"weed/internal/blob"
	"weed/internal/erasure/columnclient"
	"weed/internal/erasure/stripe"
	"weed/internal/wire"
)

// fragmentTime bounds the wait for a column's response.
const fragmentTime = 10 * time.Second

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// fate is what a run knows of a fragment.
type fate uint8

const (
	present   fate = iota // nothing speaks against the fragment
	destroyed             // its column lacks it, has it damaged, or was given up
	away                  // no server that is up has its column, or its disk is broken
	silent                // its column does not respond
)

// A doubt is a stripe with fragments that were not listed.
type doubt struct {
	stripe.Layout
	first    blob.FileID
	unlisted []int  // positions
	fates    []fate // by position
	failures []error
	set      *wire.SetLocation // nil unless the columns were asked
}

func (d *doubt) fid(position int) blob.FileID {
	return blob.FileID{Volume: d.Volume(position), Key: d.first.Key, Cookie: d.first.Cookie}
}

func (d *doubt) count(of fate) (n int) {
	for _, f := range d.fates {
		if f == of {
			n++
		}
	}
	return n
}

// addFragment notes a fragment that was not listed. The fragments of a stripe follow each other.
func (s *suspect) addFragment(c *codec.Chunk) {
	l, first := c.Stripe(), c.FID
	first.Volume = l.First
	if len(s.doubts) == 0 || s.doubts[len(s.doubts)-1].first != first {
		s.doubts = append(s.doubts, &doubt{Layout: l, first: first})
	}
	d := s.doubts[len(s.doubts)-1]
	d.unlisted = append(d.unlisted, int(c.Fragment.Position))
}

// isDissolved reports whether the data volumes of a fragment's stripe are ordinary volumes. The stripe then has no parity.
func (v *Run) isDissolved(ctx context.Context, c *codec.Chunk) bool {
	l := c.Stripe()
	is, known := v.dissolved[l.First]
	for i := 0; !known && i < l.Data; i++ {
		set, err := v.checker.Client.Columns().Relocate(ctx, l.Volume(i))
		is, known = err == nil && set == nil, !errors.Is(err, client.ErrNotFound)
		v.dissolved[l.First] = is
	}
	return is
}

// addKnownDamage puts the fragments in doubt that a column knows to be damaged. Its listing has them like any other.
func (v *Run) addKnownDamage(ctx context.Context, column *client.Volume) error {
	at := slices.IndexFunc(column.Copies, func(c client.VolumeCopy) bool { return !c.Stray })
	if at < 0 || column.Gaps.Lacking == 0 {
		return nil
	}
	survey, err := v.listColumns(ctx, column.Column, wire.ColumnSource{ID: column.ID, Server: column.Copies[at].Server, Epoch: column.Column.Epoch})
	if err != nil {
		return err
	}
	for listed := range survey.All {
		if len(v.unreadable) > 2*wire.MaxUnreadable {
			return errors.New("more fragments are damaged than one run checks")
		}
		if listed.Damaged != 0 {
			v.unreadable[blob.FileID{Volume: blob.VolumeID(column.ID), Key: listed.Key}] = true
		}
	}
	return nil
}

// listColumns lists some columns of a set. It fails unless all respond.
func (v *Run) listColumns(ctx context.Context, set wire.Column, sources ...wire.ColumnSource) (*stripe.Survey, error) {
	survey, err := stripe.List(set, sources, &columnclient.Reader{Ctx: ctx, Client: v.checker.Client, Set: set.Set})
	if err != nil {
		return nil, err
	}
	return survey, survey.Failure()
}

// examineStripes finds the fates of the suspects' fragments.
func (v *Run) examineStripes(ctx context.Context) error {
	var doubts []*doubt
	for _, s := range v.suspects {
		doubts = append(doubts, s.doubts...)
	}
	for batch := range slices.Chunk(doubts, asksAtOnce) { // a column that fails in one batch is not asked in the next
		var asks errgroup.Group
		for _, d := range batch {
			d.fates, d.failures = make([]fate, d.Shards()), make([]error, d.Shards())
			for i := range d.fates {
				d.fates[i] = v.stateOf(ctx, d.Volume(i)).fate()
			}
			// A dead disk puts every stripe of its sets in doubt, and costs no request here. Any other unlisted fragment of
			// such a stripe comes here with the group of its own column.
			if slices.ContainsFunc(d.unlisted, func(i int) bool { return d.fates[i] == present }) {
				asks.Go(func() error { return v.examine(ctx, d) })
			}
		}
		if err := errors.Join(asks.Wait(), ctx.Err()); err != nil {
			return err
		}
		for _, d := range batch {
			for i, err := range d.failures {
				if d.fates[i] == destroyed && d.set != nil && v.volumes[d.Volume(i)].isOnBrokenDisk() { // a remount may bring it back
					d.fates[i] = away
				}
				if err != nil {
					v.noteUnreachable(d.Volume(i), err)
				}
			}
		}
	}
	return nil
}

func (s *volumeState) fate() fate {
	switch {
	case s.gone:
		return destroyed
	case s.noCopy:
		return away
	case s.unreachable:
		return silent
	}
	return present
}

func (s *volumeState) isOnBrokenDisk() bool {
	return s.volume != nil && slices.ContainsFunc(s.volume.Copies, func(at client.VolumeCopy) bool {
		return !at.Stray && at.BrokenDisk
	})
}

// examine asks the columns about a stripe. Most unlisted fragments are merely new. But if one is missing, the others are read in full,
// because a listing does not show whether they can replace it.
func (v *Run) examine(ctx context.Context, d *doubt) (err error) {
	columns := v.checker.Client.Columns()
	if d.set, err = columns.Relocate(ctx, d.First); err != nil && !errors.Is(err, client.ErrNotFound) {
		return err
	}
	if err == nil && d.set == nil {
		d.fates, d.failures[0] = slices.Repeat([]fate{silent}, d.Shards()), errors.New("its set has just been dissolved: run the check again")
		return nil
	}
	if d.set == nil || d.set.First != uint32(d.First) || len(d.set.Columns) != d.Shards() { // no reader finds the stripe
		d.set, d.fates = nil, slices.Repeat([]fate{destroyed}, d.Shards())
		return nil
	}
	isMissing := func(i int) bool {
		if d.fates[i] != present {
			return false
		}
		body, _, err := columns.Open(ctx, d.set, d.fid(i), client.FragmentOptions{Range: "bytes=0-0", Timeout: fragmentTime})
		if err == nil {
			_, err = io.Copy(io.Discard, body)
			_ = body.Close()
		}
		return err != nil || v.isUnreadable(d.fid(i))
	}
	if slices.ContainsFunc(d.unlisted, isMissing) {
		d.readAll(ctx, columns)
	}
	return nil
}

// readAll compares the fragments with the checksums from the time of the write. It reads them as clients do, with the cookie of the row.
func (d *doubt) readAll(ctx context.Context, columns client.Columns) {
	var valid stripe.Mask
	headers, sums := make([]stripe.Header, d.Shards()), make([]uint32, d.Shards())
	for i := range d.fates {
		if d.fates[i] != present {
			continue
		}
		body, text, err := columns.Open(ctx, d.set, d.fid(i), client.FragmentOptions{Timeout: fragmentTime})
		if err == nil {
			sum := crc32.New(castagnoli)
			_, err = io.Copy(sum, io.LimitReader(body, stripe.MaxBytes))
			sums[i], _ = sum.Sum32(), body.Close()
		}
		if h, err := stripe.ParseHeader(text, d.first.Key); err == nil && h.Layout == d.Layout {
			headers[i], valid = h, valid|stripe.Only(i)
		}
		switch refused, _ := errors.AsType[*client.StatusError](err); {
		case err == nil:
		case errors.Is(err, client.ErrNotFound) || refused != nil && refused.Status == 500:
			d.fates[i] = destroyed
		case d.set.Columns[i].URL == "":
			d.fates[i] = away
		default:
			d.fates[i], d.failures[i] = silent, err
		}
	}
	agreeing := valid.Majority(func(i, j int) bool { return headers[i] == headers[j] })
	for i := range d.fates {
		if d.fates[i] == present && (agreeing == 0 || headers[agreeing.First()].Sums[i] != sums[i]) {
			d.fates[i] = destroyed
		}
	}
}

// judgeStripes adds the missing fragments of lost stripes to a suspect, and reports the other missing fragments for repair.
func (v *Run) judgeStripes(ctx context.Context, s *suspect) error {
	s.counted = slices.ContainsFunc(s.fids, v.isGone)
	for _, d := range s.doubts {
		missing := d.count(destroyed) + d.count(away)
		if missing <= d.Parity {
			if err := v.reportRepairs(ctx, s, d); err != nil {
				return err
			}
			continue
		}
		if len(s.fids) == 0 {
			s.reason = fmt.Sprintf("a stripe needs %d fragments, and %d of its %d can't be read", d.Data, missing, d.Shards())
		}
		for i, f := range d.fates {
			if f == destroyed || f == away {
				s.fids = append(s.fids, d.fid(i))
			}
		}
		if d.count(destroyed) > d.Parity {
			s.counted = true
		} else {
			s.awaits = d.Volume(slices.Index(d.fates, away))
		}
	}
	if i := slices.IndexFunc(s.fids, v.isUnreadable); i > 0 && s.reason != "" { // the caller recognizes its damage by the first file id
		s.fids[0], s.fids[i] = s.fids[i], s.fids[0]
	}
	s.doubts = nil
	return nil
}

// reportRepairs counts the fragments that a readable stripe lacks, and tells their columns. The masters know of a column that is away.
func (v *Run) reportRepairs(ctx context.Context, s *suspect, d *doubt) error {
	if d.set != nil && d.count(destroyed) > 0 {
		if refers, err := v.rowRefers(ctx, s.row, d.first); err != nil || !refers { // then the stripe is being deleted
			return err
		}
	}
	for i, f := range d.fates {
		if (f == destroyed || f == away) && slices.Contains(d.unlisted, i) {
			v.result.Repairable++
		}
		if f == destroyed && d.set != nil && v.volumes[d.Volume(i)].fate() == present {
			if err := v.checker.Client.Columns().Suspect(ctx, d.set, d.fid(i)); err != nil {
				v.noteUnreachable(d.Volume(i), err)
			}
		}
	}
	return nil
}
