package shell

import (
	"context"
	"fmt"
	"slices"

	"weed/client"
	"weed/client/filer"
	"weed/internal/cluster/problems"
	"weed/internal/task/pause"
	"weed/internal/text/spelling"
	"weed/internal/wire"
)

// This file keeps check in agreement with the damage and the losses that the store remembers.

// maxRereadBytes bounds what a check without -deep reads. That takes about half a minute at the usual rate.
const maxRereadBytes = 256 << 20

// findKnownDamage asks the servers with damage which volumes have it.
func (c *storeCheck) findKnownDamage(ctx context.Context, e *Env, s *survey) {
	c.knownDamage = map[uint32]bool{}
	for i := range s.overview.Servers {
		server := &s.overview.Servers[i]
		if !slices.ContainsFunc(server.Disks, func(d wire.Disk) bool { return d.Damaged > 0 && !d.IsBroken() }) {
			continue
		}
		var status wire.ScrubStatus
		if err := e.Client.GetJSON(ctx, server.Address, wire.PathVolumeScrub, &status); err != nil {
			addFind(&c.report.Unchecked, fmt.Sprintf("The damage on %s was not checked: %v.", server.Address, explain(err)))
		}
		for _, v := range status.Volumes {
			if len(v.Damaged) > 0 || v.DamagedBefore {
				c.knownDamage[v.ID] = true
			}
		}
	}
}

// rereads reports whether a check without -deep reads a volume. It must not call a volume with known damage complete without that.
func (c *storeCheck) rereads(v *client.Volume) bool {
	if !c.knownDamage[v.ID] {
		return false
	}
	if size := v.Copies[0].SizeBytes; c.rereadBytes+size <= maxRereadBytes {
		c.rereadBytes += size
		return true
	}
	addFind(&c.report.Unchecked, fmt.Sprintf("Volume %d has known damage, so data may be lost. Only -deep reads so much.", v.ID))
	return false
}

// noteHarmlessDamage follows a read of a volume in which all blobs were intact.
func (c *storeCheck) noteHarmlessDamage(v *client.Volume) {
	// A log that has lost its end, or has unknown writes, does not list the lost blobs, so its damage is not harmless.
	if !c.knownDamage[v.ID] || slices.ContainsFunc(v.Copies, func(at client.VolumeCopy) bool { return at.LostEnd || at.UnknownWrites }) {
		return
	}
	script := fmt.Sprintf("volume.vacuum -volumeId=%d -garbageThreshold=0; volume.check -scrub %[1]d", v.ID)
	addFind(&c.report.Faults, fmt.Sprintf("Volume %d has damage that no blob needs. To remove it: %s", v.ID,
		c.report.style.Command("weed shell -c "+spelling.Quote(script))))
}

// agreePolls bounds the wait of awaitAgreement. Servers of earlier releases remember nothing.
const agreePolls = 6

// awaitAgreement waits briefly until the masters have heard what the check has found, so that a status right after it says the same.
func (c *storeCheck) awaitAgreement(ctx context.Context, e *Env, s *survey) {
	r := &c.report
	foundLoss := r.LostCount > 0 || len(r.LostBlobs) > 0
	foundAll := !foundLoss && len(r.Unchecked) == 0
	lags := func(s *survey) bool {
		return foundAll && (s.has(problems.FilesLost) || s.has(problems.StripesUnverified) || s.has(problems.MetadataUnchecked)) ||
			foundLoss && len(r.LostVolumes) == 0 && !s.has(problems.FilesLost) && !s.has(problems.DiskDamaged)
	}
	for now, polls := *s, 0; lags(&now) && polls < agreePolls && pause.For(ctx, e.shell.pollEvery); polls++ {
		now, _ = takeSurvey(ctx, e) // the verdict does not depend on it
	}
	if foundLoss || foundAll { // this check replaces the last check
		s.problems = slices.DeleteFunc(s.problems, func(p problems.Problem) bool {
			return p.Kind == problems.FilesLost || p.Kind == problems.MetadataUnchecked
		})
	}
}

// recountLostFiles has the store count the files and objects of volumes that were just given up. The masters no longer report these
// volumes, but reads of their files still fail.
func recountLostFiles(ctx context.Context, e *Env) {
	s, err := takeSurvey(ctx, e)
	if err == nil && s.overview != nil {
		_, err = verifyNames(ctx, e, &s, filer.VerifyOptions{}, func(*wire.VerifyEvent) error { return nil })
	}
	if err != nil {
		fmt.Fprintf(e.Err, "The lost files and objects were not counted: %v. To count them: %s\n", explain(err), e.advice.Command("weed check"))
	}
}
