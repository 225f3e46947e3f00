package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"weed/filer/objects"
	"weed/internal/ops/gateway"
	"weed/internal/ops/remote"
)

// sourceTries is how often a version is asked for, while the source serves its bucket.
const sourceTries = 3

// reconcile makes the cluster's versions of a key those of the source. Both lists go from new to old.
func (p *pass) reconcile(ctx context.Context, there, here []version) error {
	listed := make(map[string]bool, len(there))
	for i := range there {
		listed[there[i].Version()] = true
	}
	if len(listed) < len(there) {
		p.leaveOut(there[0].Key, "the source lists a version of it twice, and it is left out")
		return nil
	}
	if err := p.settleOrder(ctx, there); err != nil {
		return err
	}
	var staying []version
	for i := range slices.Backward(here) { // from old to new, so that no reader sees an older version as the current one
		removed := false
		if h := &here[i]; !listed[h.Version()] {
			if err := p.attempt(ctx, h, func() (err error) { removed, err = p.checkUnlisted(ctx, h); return err }); err != nil {
				return err
			}
		}
		if !removed {
			staying = append(staying, here[i])
		}
	}
	slices.Reverse(staying)
	order(there, staying)
	stored := make(map[string]*version, len(staying))
	for i := range staying {
		stored[staying[i].Version()] = &staying[i]
	}
	if len(there) > 0 {
		latest, old := &there[0], stored[there[0].Version()]
		latest.hidesOlder = old == nil && len(there) > 1 && !there[1].DeleteMarker || old != nil && !old.DeleteMarker && !sameContent(latest, old)
	}
	for i := range there {
		if err := p.attempt(ctx, &there[i], func() error { return p.bring(ctx, &there[i], stored[there[i].Version()]) }); err != nil {
			return err
		}
	}
	return nil
}

// difference is a reason why a version can't be taken over. Another try would not help.
type difference string

func (d difference) Error() string { return string(d) }

// attempt does the work for one version. It reports what concerns only that version, and returns what ends the run.
func (p *pass) attempt(ctx context.Context, v *version, work func() error) error {
	var firstFailure time.Time
	for try := 1; ; try++ {
		if try > 1 && !p.Source.backOff(ctx, try-1) {
			return ctx.Err()
		}
		err := p.withSpace(ctx, func() error {
			return p.throttle.do(ctx, func() error { return remote.Persist(ctx, remote.Patience, work) })
		})
		if try == 1 {
			firstFailure = p.Source.now()
		}
		var differs difference
		outrun := isGone(err) || gateway.HasStatus(err, http.StatusPreconditionFailed)
		switch {
		case err == nil || ctx.Err() != nil:
			return ctx.Err()
		case errors.As(err, &differs):
			p.report(p.Report.Differs, v, string(differs))
			return nil
		case !isOfSource(err):
			return err
		// MinIO also answers 503 for a damaged object. So the wait ends for this version, and for all if none is served.
		case isBusy(err) && max(p.Source.now().Sub(firstFailure), p.throttle.busyFor()) < p.Source.patience:
			continue
		case outrun && p.Mode != Finish:
			p.Tally.Outrun.Add(1)
			return nil
		}
		// If the source is down, the version is not at fault. If it no longer lists the version, a client is writing, which nobody can accept.
		listed, failure := ofKey(p.listed(ctx, v.Key), v.Key)
		if isRefusal(failure) { // it may refuse only this key as a prefix
			failure, outrun = p.Source.await(ctx, p.name), false
		}
		switch {
		case failure != nil:
			return failure
		case outrun && !slices.ContainsFunc(listed, func(now version) bool { return p.identify(&now) == p.identify(v) }):
			p.Report.changed(p.nameVersion(v))
		case isRefusal(err):
			p.report(p.Report.Differs, v, "it can't be read: "+explain(err))
		case try >= sourceTries:
			p.report(p.Report.failed, v, "it can't be read: "+reason(err))
		default:
			continue
		}
		return nil
	}
}

// identify tells a version from a later one with the same id.
func (p *pass) identify(v *version) digest {
	return digestOf(fmt.Sprint(p.nameVersion(v), v.ETag, v.Modified.UnixNano()))
}

// report writes a line about a version that stays different.
func (p *pass) report(write func(subject, text string), v *version, text string) {
	p.reported.Store(digestOf(p.nameKey(v.Key)), nil)
	if p.reported.Store(p.identify(v), nil); v.hidesOlder {
		text += ". Clients here get an older content as the current one"
	}
	write(p.nameVersion(v), text)
}

// count counts versions, except in the comparison, which sees all of them a second time.
func (p *pass) count(counter *atomic.Int64, n int) {
	if !p.compares {
		counter.Add(int64(n))
	}
}

// mayWrite is asked before each change of the cluster.
func (p *pass) mayWrite(v *version) bool {
	if p.compares {
		if _, known := p.reported.Load(p.identify(v)); !known {
			p.Report.changed(p.nameVersion(v))
		}
	}
	return !p.compares && p.Mode != DryRun
}

// change sends a call without content, and counts the version.
func (p *pass) change(ctx context.Context, op objects.ImportOp, v *version, counter *atomic.Int64) error {
	if p.mayWrite(v) {
		call := p.call(op)
		call.Version = v.Foreign
		r, err := p.Target(ctx, call, nil)
		if err != nil {
			return err
		}
		if r.Refusal != "" {
			return difference("the source has changed or deleted it, but weed keeps it as it was: " + r.Refusal)
		}
	}
	p.count(counter, 1)
	return nil
}

// checkUnlisted removes a stored version if the source says that it has no such version. Absence from a listing proves nothing.
func (p *pass) checkUnlisted(ctx context.Context, here *version) (removed bool, err error) {
	now, err := p.find(ctx, here.Key, here.Version())
	if isGone(err) {
		err = p.change(ctx, objects.ImportRemove, here, &p.Tally.Removed)
		return err == nil, err
	}
	if err != nil {
		return false, err
	}
	if p.Source.isMinIO && p.Drives == nil && p.Unlisted == nil {
		p.doubtDrives("it has keys that the source does not list, and newer such keys come only with -drives")
	}
	now.Generation, now.Previous, now.Born = here.Generation, here.Previous, here.Born
	return false, p.bring(ctx, now.timedLike(here), here)
}

// timedLike keeps the exact time of a stored version, if that is the same version. Only listings show fractions of a second.
func (v *version) timedLike(here *version) *version {
	if sameContent(v, here) && (v.DeleteMarker || v.Modified.Equal(here.Modified.Truncate(time.Second))) {
		v.Modified = here.Modified
	}
	return v
}

// bring makes one version the same here. here is nil if the cluster lacks it.
func (p *pass) bring(ctx context.Context, there, here *version) error {
	if here == nil || !sameContent(there, here) {
		return p.copy(ctx, there)
	}
	want := *there
	if !there.DeleteMarker && (p.deep || !looksSame(there, here) || there.Generation != here.Generation) {
		if err := p.read(ctx, http.MethodHead, &want, nil); err != nil {
			return err
		}
		if want.Encryption != here.Encryption || !slices.EqualFunc(want.Checksums, here.Checksums, sameChecksum) { // the same content was written again
			return p.copy(ctx, there)
		}
	} else {
		want.Object = here.Object
		want.VersionID, want.Modified = there.VersionID, there.Modified
	}
	if want.Generation == here.Generation && want.Modified.Equal(here.Modified) && want.StorageClass == here.StorageClass &&
		sameMarks(&want.Object, &here.Object) && maps.Equal(want.Metadata, here.Metadata) && maps.Equal(want.Headers, here.Headers) {
		p.count(&p.Tally.Same, 1)
		return nil
	}
	return p.change(ctx, objects.ImportChange, &want, &p.Tally.Changed)
}

// copy writes a version with its content.
func (p *pass) copy(ctx context.Context, listed *version) (err error) {
	v, verified := *listed, true
	switch {
	case v.unreadable != "":
		return difference("it can't be read: " + v.unreadable)
	case p.mayWrite(&v) && v.DeleteMarker:
		_, err = p.put(ctx, &v, nil)
	case p.mayWrite(&v):
		verified, err = p.transfer(ctx, &v)
	case !p.compares && !v.DeleteMarker && !v.hinted: // a dry run says what can't be read
		err = p.read(ctx, http.MethodHead, &v, nil)
	}
	if err != nil || p.compares {
		return err
	}
	p.Tally.Copied.Add(1)
	if p.Tally.Bytes.Add(v.Size); !verified {
		p.Tally.LengthOnly.Add(1)
	}
	if v.Lock.Mode == objects.Compliance && v.Lock.Until.After(time.Now()) {
		p.Tally.Compliance.Add(1)
	}
	return nil
}

// transfer reads a content from the source, and sends it to the cluster. It reports whether a digest has verified the content.
func (p *pass) transfer(ctx context.Context, v *version) (verified bool, err error) {
	// The parts may take a request each, and a source drops a response that stays unread. So they come before the GET.
	if v.Layout, err = p.layout(ctx, v); err != nil {
		return false, err
	}
	download := func(composite bool) error {
		return p.read(ctx, http.MethodGet, v, func(response *http.Response) error {
			check := newChecker(response.Body, v, composite)
			if v.Size == 0 { // the cluster would not wait for the verdict
				if _, err := check.Read(nil); err != nil {
					return err
				}
			}
			content := p.meter.Reader(ctx, check)
			matches, err := p.put(ctx, v, content)
			verified = matches || check.verifies()
			return content.Explain(err)
		})
	}
	composite := p.bareComposites.Load()
	if err = download(composite); errors.Is(err, errOtherType) {
		p.bareComposites.Store(!composite)
		err = download(!composite)
	}
	return verified, err
}

// put sends a version to the cluster. content is nil for a delete marker. put reports whether the content matches the ETag.
func (p *pass) put(ctx context.Context, v *version, content io.Reader) (matches bool, _ error) {
	call := p.call(objects.ImportPut)
	call.Version, call.MustMatch = v.Foreign, content != nil && !p.SkipETagCheck && hasDigestAsETag(v)
	r, err := p.Target(ctx, call, content)
	if err == nil && r.Refusal != "" {
		err = difference("it is not imported: " + r.Refusal)
	}
	return r.Matches, asSpaceError(err)
}
