package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"weed/client"
	"weed/client/filer"
	"weed/internal/blob"
	"weed/internal/cluster/problems"
	"weed/internal/text/termtext"
	"weed/internal/wire"
)

var storeCheckCommands = []Spec{{
	Name: "check", Short: "Check that no data is lost or damaged, and name what is.",
	Long: "It checks that each volume has its copies or shards, that each file and object has its data, and that the mirrors are equal.\n" +
		"It changes no data, and clients are served meanwhile. It fails unless all is well. \"weed backup -verify\" checks a backup.",
	Example: "check -deep", New: func() Command { return new(storeCheck) },
}}

type storeCheck struct {
	noArgs
	output
	deep bool

	bar       progressBar
	reporting sync.Mutex // guards report while volumes are read
	report    storeReport

	knownDamage map[uint32]bool // by volume
	rereadBytes uint64
}

func (c *storeCheck) Flags(f *Flags) {
	f.Switch(&c.deep, "deep", "Also read every byte of every copy, and compare the copies. The servers read at the rate of -scrubMBps.")
	c.output.Flags(f)
}

// The verdicts of check, from the worst to the best.
const (
	verdictLost       = "lost"
	verdictDegraded   = "degraded"
	verdictIncomplete = "incomplete"
	verdictOK         = "ok"
)

// storeReport is what check prints. Each list has at most maxListedFinds entries, but the text names all that is lost.
type storeReport struct {
	Verdict   string               `json:"verdict"`
	Deep      bool                 `json:"deep"`
	Volumes   int                  `json:"volumes"`
	Files     int64                `json:"files"`
	LostCount int64                `json:"lostCount"`
	Lost      []filer.DanglingFile `json:"lost,omitempty"`
	// LostVolumes have no copy that is up, or too few shards. LostBlobs can be read from no copy of their volume.
	LostVolumes   []uint32        `json:"lostVolumes,omitempty"`
	LostBlobs     []string        `json:"lostBlobs,omitempty"`
	LostBlobCount int64           `json:"lostBlobCount"`
	Faults        []string        `json:"faults,omitempty"`
	Unchecked     []string        `json:"unchecked,omitempty"`
	Problems      []problemReport `json:"problems"` // as in status
	LeakBytes     int64           `json:"leakBytes"`
	// Of the Indexed volumes no header was read, so LeakBytes leaves them out.
	Indexed     int64 `json:"indexed,omitempty"`
	UnusedBlobs int64 `json:"unusedBlobs,omitempty"`

	problemWriter
	lostBlobs   spool                  // all file ids, also of damaged fragments
	columns     map[blob.VolumeID]bool // only the filer can tell whether their damage is a loss
	lostLines   spool                  // all lost files and objects, and the lost blobs without a name
	damaged     bool                   // a scrub may repair some of the faults
	badFragment bool                   // a column has a fragment that can't be read
	columnsAway bool                   // so a stripe that has too few fragments may get enough again
	mayBeBack   bool                   // a copy that is missing may have some of LostBlobs
}

func addFind[T any](list *[]T, find T) {
	if len(*list) < maxListedFinds {
		*list = append(*list, find)
	}
}

func (c *storeCheck) Run(ctx context.Context, e *Env) error {
	s, err := takeSurvey(ctx, e)
	if err != nil {
		return err
	}
	r := &c.report
	r.style = e.advice
	defer r.lostBlobs.close()
	defer r.lostLines.close()
	if r.Deep = c.deep; s.overview == nil {
		addFind(&r.Unchecked, "Nothing can be checked until the masters have a leader.")
	} else if s.has(problems.RestoreUnfinished) { // what it has yet to send would look lost
		addFind(&r.Unchecked, "Nothing can be checked until the restore is finished or abandoned.")
	} else if err := c.checkAll(ctx, e, &s); err != nil {
		return err
	}
	var worst problems.Weight
	switch r.Problems, worst = s.findings(e.advice); {
	case r.LostCount > 0 || len(r.LostVolumes)+len(r.LostBlobs) > 0:
		r.Verdict = verdictLost
	case s.overview != nil && (len(r.Faults) > 0 || worst == problems.Error):
		r.Verdict = verdictDegraded
	case len(r.Unchecked) > 0:
		r.Verdict = verdictIncomplete
	default:
		r.Verdict = verdictOK
	}
	if len(r.Unchecked) > 0 && r.Verdict == verdictDegraded { // which would promise that all data can be read
		r.Verdict = verdictIncomplete
	}
	if c.json {
		err = c.print(e, r, nil)
	} else {
		err = r.write(e.Out) // the text may be too long for the memory
	}
	if err != nil || r.Verdict == verdictOK {
		return err
	}
	return problems.Verdict(problems.Error)
}

func (c *storeCheck) checkAll(ctx context.Context, e *Env, s *survey) error {
	c.bar = newProgressBar(e)
	defer c.bar.end()
	volumes, err := listDecidedVolumes(ctx, e)
	if errors.Is(err, errUndecided) {
		addFind(&c.report.Unchecked, "Some volume servers have not listed their shards, so more volumes may be lost.")
	} else if err != nil {
		return err
	}
	c.report.Volumes = len(volumes)
	c.findKnownDamage(ctx, e, s)
	if err := c.checkVolumes(ctx, e, s, volumes); err != nil {
		return err
	}
	c.checkNames(ctx, e, s)
	if slices.ContainsFunc(s.mirrors(ctx, e), func(l wire.BucketLink) bool { return l.Role == "home" }) {
		c.checkMirrors(ctx, e)
	}
	c.awaitAgreement(ctx, e, s)
	return ctx.Err()
}

// isLost reports whether some blobs of a volume can't be read from anywhere now.
func isLost(v *client.Volume) bool { return copiesOf(v) == 0 || lacksShards(v) }

func lacksShards(v *client.Volume) bool {
	return len(v.Shards()) > 0 && v.Erasure.Margin < 0 && v.Erasure.MissingShards() > v.Erasure.Parity()
}

// verifyNames has the filer compare its files and objects with the volumes. A store of blobs alone has nothing to compare.
func verifyNames(ctx context.Context, e *Env, s *survey, opts filer.VerifyOptions, hear func(*filer.VerifyEvent) error) (result filer.VerifyResult, err error) {
	all, err := e.Client.Stores(ctx)
	known := len(slices.DeleteFunc(all.Stores, func(s wire.StoreStatus) bool { return !s.Known }))
	if err != nil || known == 0 && !s.hasFront() {
		return result, err
	}
	if known > 1 {
		err = hear(&filer.VerifyEvent{Failure: fmt.Sprintf("the cluster has %d metadata stores, and one was checked: check the others with -filer=host:port", known)})
	}
	if err = errors.Join(err, useFiler(ctx, e)); err != nil {
		return result, err
	}
	opts.Grace = verifyGrace
	return e.Filer.Verify(ctx, opts, hear)
}

// checkMirrors is site.verify.
func (c *storeCheck) checkMirrors(ctx context.Context, e *Env) {
	c.bar.show("Comparing the mirrors", 0, 0)
	done, err := e.Filer.Sites(ctx, wire.SiteOrder{Do: wire.SiteVerify, Deep: c.deep})
	if err != nil {
		addFind(&c.report.Unchecked, "The mirrors were not compared: "+explain(err).Error()+".")
	}
	for i := range done.Proofs {
		if p := &done.Proofs[i]; p.Failure != "" {
			addFind(&c.report.Unchecked, fmt.Sprintf("The mirror of %s was not compared: %s.", p.Bucket, p.Failure))
		} else if !p.IsEqual() {
			addFind(&c.report.Faults, fmt.Sprintf("The mirror of %s differs. To send the differences again: %s", p.Bucket,
				e.advice.Command("weed site verify -fix")))
		}
	}
}

func (r *storeReport) write(w io.Writer) error {
	for i := range r.Problems {
		if p := &r.Problems[i]; p.Command == r.style.Command("weed check") || r.Deep && p.Kind == problems.DiskDamaged { // this is that check
			p.Command = ""
		}
	}
	if r.writeProblems(w, r.Problems); len(r.Problems) > 0 {
		fmt.Fprintln(w)
	}
	for _, line := range slices.Concat(firstLines(r.Faults), firstLines(r.Unchecked)) {
		fmt.Fprintln(w, line)
	}
	listErr := r.lostLines.each(func(line string) { fmt.Fprintln(w, "Lost:", line) })
	if r.damaged {
		fmt.Fprintln(w, "To repair damage from the other copies:", r.style.Command("weed shell -c 'volume.check -scrub'"))
	}
	if r.badFragment && r.Verdict == verdictDegraded { // no object needs a fragment that the other columns can't give
		fmt.Fprintln(w, "Pieces that stay damaged after that are left from deleted objects. This deletes them, but spares recent uploads, so repeat it later:",
			r.style.Command("weed shell -c 'fs.verify -fix'"))
	}
	if r.LeakBytes > 0 {
		fmt.Fprintf(w, "No file or object uses %s. To free that space: %s\n", size(uint64(r.LeakBytes)), r.style.Command("weed shell -c 'fs.verify -fix'"))
	}
	if r.UnusedBlobs > 0 {
		fmt.Fprintf(w, "No file or object uses about %d blobs. Unless your clients store blobs without names, look for leaks: %s\n", r.UnusedBlobs,
			r.style.Command("weed shell -c 'fs.verify'"))
	}
	_, err := fmt.Fprintln(w, r.verdictText())
	return errors.Join(listErr, err)
}

func (r *storeReport) verdictText() string {
	checked := count(int(r.Files), "file or object", "files and objects") + " in " + count(r.Volumes, "volume")
	isDenied := slices.ContainsFunc(r.Problems, func(p problemReport) bool { return p.Kind == problems.PermissionDenied })
	switch {
	case r.Verdict == verdictLost && isDenied:
		return "LOST: some data can't be read, but it may be in the files that a server has no permission to open.\n" +
			"Delete nothing. Correct the permission error, and check again."
	case len(r.LostVolumes) > 0:
		lost := count(len(r.LostVolumes), "volume") + " can't be read"
		if r.LostCount > 0 { // 0 may only mean that the names were not checked
			lost += ", with the data of " + count(int(r.LostCount), "file or object", "files and objects")
		}
		return "LOST: " + lost + ".\nBring back the missing disks or servers. If they are gone for ever, run: " + r.style.Command("weed disk giveup")
	case r.mayBeBack || r.LostCount > 0 && r.columnsAway:
		return "LOST: the data that is listed above can't be read, but a missing copy or shard may have it.\n" +
			"Delete nothing yet. Bring back the missing disks or servers, and check again.\n" +
			"If they are gone for ever, run: " + r.style.Command("weed disk giveup")
	case len(r.LostBlobs) > 0:
		return "LOST: the data that is listed above can't be read. Upload it again, or delete it. Once it is deleted, weed restore can bring it back.\n" +
			"If an old disk with an intact copy comes back first, so does the data. To give up all of it, run: " + r.style.Command("weed disk giveup")
	case r.Verdict == verdictLost:
		return "LOST: the data that is listed above can't be read. Upload it again, or delete it. Once it is deleted, weed restore can bring it back.\n" +
			"But if one of your volume servers is not running, first start it and check again."
	case r.Verdict == verdictIncomplete:
		return "INCOMPLETE: no loss was found, but not everything could be checked."
	case r.Verdict == verdictDegraded:
		return "DEGRADED: none of the " + checked + " is lost, but the store needs the repairs above."
	case r.Deep:
		return "OK: every byte of " + checked + " can be read."
	case r.Indexed > 0:
		return "OK: nothing is missing of " + checked + ". The check compared the indexes, and read no headers of sound volumes. -deep reads every byte."
	}
	return "OK: nothing is missing of " + checked + ". -deep also reads every byte."
}

// A progressBar is one line that is written over again and again. It is only shown in a terminal.
type progressBar struct{ w io.Writer }

func newProgressBar(e *Env) progressBar {
	if !IsTerminal() {
		return progressBar{io.Discard}
	}
	return progressBar{termtext.Raw(e.Err)}
}

// show draws the bar, or only the step if total is 0.
func (b progressBar) show(step string, done, total uint64) {
	const width = 30
	if total > 0 {
		share := min(float64(done)/float64(total), 1)
		step += fmt.Sprintf(" [%-*s] %.0f%%", width, strings.Repeat("=", int(share*width)), 100*share)
	}
	fmt.Fprint(b.w, "\r\x1b[K", step)
}

func (b progressBar) showVerify(p *filer.VerifyProgress) {
	if p.Phase == "list" {
		b.show("Listing the volumes", uint64(p.Volumes), uint64(p.Of))
	} else {
		b.show("Checking files and objects: "+progressText(p), 0, 0)
	}
}

func (b progressBar) end() { b.show("", 0, 0) }
