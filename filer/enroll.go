package filer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"weed/client"
	"weed/filer/internal/fsck"
	"weed/filer/internal/identity"
	"weed/filer/objects"
	"weed/filer/store"
	"weed/internal/cluster/clusterid"
	"weed/internal/meta/capability"
	"weed/internal/meta/fence"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/raw"
	"weed/internal/meta/paused"
	"weed/internal/task/pause"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
)

const (
	// lookEvery is the interval while the store is empty or not accepted. It is short, so that the masters know of a first name at once.
	lookEvery = 200 * time.Millisecond
	// verdictWait is how long the start of a server with an empty store waits for masters that do not respond.
	verdictWait = 2 * time.Second
	// keysWait is how long a report waits for the keys. It leaves time for the report's other steps, and the next report asks again.
	keysWait = watchTime / 4
	// lastReportTime bounds the report of a server that stops.
	lastReportTime = 500 * time.Millisecond
)

// ErrEmptyStore says that the masters have refused an empty store, because it would take the place of a store that has held names.
var ErrEmptyStore = errors.New("the metadata store is empty")

// Enrollment describes a server and its store to the masters.
type Enrollment struct {
	Server   string // host:port of the filer, or of the gateway if no filer listens
	Location string // of the store, for people
	// AcceptEmpty starts the server even if its store is empty and takes the place of a known store.
	AcceptEmpty bool
	// AcceptFlag is the flag that sets AcceptEmpty. The refusal names it.
	AcceptFlag string
	// Former is an embedded store that the server has left in its directory, or nil. An empty store may take its place.
	Former *wire.FormerStore
	// Sites reports the problems of links with other sites, as a SitePort does. It may be nil.
	Sites interface{ Trouble() string }
	// Keys reports whether the server has heard which keys were revoked, as a keyring.Ring does. It may be nil.
	Keys interface{ Settled(context.Context) bool }
}

// Run calls serve, and meanwhile reports deps.Store to the masters of cfg. With an empty store it first waits briefly for their verdict.
// If they refuse the store, then or later, Run ends the context of serve and returns ErrEmptyStore. A store with names
// is read at once. A server with names or with e.Keys accepts changes, and is ready, only after the first verdict and when e.Keys are settled.
// Run also ends with an error if another server has given the store to other masters.
func (e Enrollment) Run(ctx context.Context, cfg Config, deps Deps, serve func(context.Context) error) error {
	deps, err := deps.withDefaults()
	if err != nil {
		return err
	}
	pin := cmp.Or(cfg.Guard.Store(), new(clusterid.Pin))
	masters, err := client.New(client.Config{Masters: cfg.Masters, RetryWait: -1, Trust: cfg.Guard.Peers(), Store: identity.Sender(pin, deps.Store)})
	if err != nil {
		return err
	}
	r := &storeReporter{Enrollment: e, store: deps.Store, can: capability.Of(deps.Store), alone: cfg.Alone, masters: masters, log: deps.Logger,
		identity: identity.New(deps.Store, deps.Logger, deps.Now), deps: &deps, pin: pin, addresses: cfg.Masters, replication: cfg.Replication}
	r.beginInDoubt()
	stopClock := func() {}
	if deps.Clock != nil {
		stopClock = r.fetchClock(ctx, cfg.Masters)
	}
	if err := r.awaitVerdict(ctx); err != nil {
		stopClock()
		return errors.Join(err, masters.Close())
	}
	serving, stop := context.WithCancel(ctx)
	defer stop()
	refused := make(chan error, 1)
	asked := pin.Hold()
	go func() {
		refused <- r.keepReporting(serving, asked)
		stop()
	}()
	err = serve(serving)
	stop()
	stopClock()
	refusal := <-refused
	if refusal == nil {
		last, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastReportTime)
		defer cancel()
		r.report.Leaves = true
		if r.look(last) == nil {
			_, _ = masters.ReportStore(last, &r.report) // otherwise the masters notice the silence
		}
	}
	return errors.Join(refusal, err, masters.Close())
}

// storeReporter is the state of Enrollment.Run. One goroutine uses it at a time.
type storeReporter struct {
	Enrollment
	store    store.Store
	can      capability.Store
	alone    bool
	masters  *client.Client
	log      *slog.Logger
	identity *identity.Identity
	deps     *Deps

	replication string // Config.Replication

	pin       *clusterid.Pin
	addresses []string // of the masters
	stranger  string   // the refusal that was logged
	contact   contact
	lacksMark bool // the store has new masters, and could not be marked as unchecked

	database databaseState

	expires  bool      // see wire.ClockReport
	searched time.Time // when expires was found out

	report   wire.StoreReport
	warnings []wire.StoreWarning // that were logged
	phase    fence.Phase         // that was logged
	// successor is the id of the store, once the masters have said that it takes the place of a known store.
	successor string
	// sharedSince is when isAlone first found another server.
	sharedSince time.Time
}

// awaitVerdict returns when the server may start.
func (r *storeReporter) awaitVerdict(ctx context.Context) error {
	for end := time.Now().Add(verdictWait); ; {
		within, cancel := context.WithDeadline(ctx, end)
		err := r.look(within)
		if err == nil && r.report.Applies {
			err = r.send(within)
		}
		cancel()
		switch {
		case errors.Is(err, ErrEmptyStore):
			return err
		case err == nil && r.report.Applies: // the leader waits for other servers, which takes a bounded time
			end = time.Now().Add(verdictWait)
		case !r.report.Applies:
			return nil
		}
		if !pause.For(ctx, lookEvery/4) || time.Now().After(end) {
			return nil
		}
	}
}

// keepReporting returns nil when ctx ends, or the refusal. It logs no other failure: Backend.watch does.
func (r *storeReporter) keepReporting(ctx context.Context, asked func()) error {
	var sent time.Time
	for {
		within, cancel := context.WithTimeout(ctx, watchTime)
		wasEmpty := r.report.Empty
		err := r.look(within)
		if errors.Is(err, fence.ErrFenced) { // the masters must not count this server as a user of the store
			r.noteFence(within)
		} else if errors.Is(err, store.ErrUnavailable) && r.report.ID != "" {
			err = nil // the server still uses the store
		}
		if err == nil && (r.report.Applies || !r.report.Empty || !wasEmpty || time.Since(sent) >= wire.StoreReportInterval) {
			// The store may have used up the time of within.
			sending, cancel := context.WithTimeout(ctx, watchTime)
			sent, err = time.Now(), r.send(sending)
			if cancel(); errors.Is(err, context.DeadlineExceeded) { // a master that hangs must not hide that the others are strangers
				r.appeal(ctx)
			}
		}
		cancel()
		asked()
		if errors.Is(err, ErrEmptyStore) || errors.Is(err, errGivenAway) || errors.As(err, new(*clusterid.CopyError)) {
			return err
		}
		wait := wire.StoreReportInterval
		changesWait := r.pin.InDoubt() && r.stranger == ""
		if changesWait || err == nil && (r.report.Empty || r.report.Applies) {
			wait = lookEvery
		}
		if !pause.For(ctx, wait) {
			return nil
		}
	}
}

// noteFence logs once why the store refuses this server.
func (r *storeReporter) noteFence(ctx context.Context) {
	if r.can.Fence != nil {
		if now, err := r.can.Fence.Fence(ctx); err == nil && now.Phase != r.phase && now.Phase != fence.None {
			r.phase = now.Phase
			r.log.Warn(now.Err().Error())
		}
	}
}

// look brings the report up to date.
func (r *storeReporter) look(ctx context.Context) error {
	s, err := r.identity.Look(ctx)
	if err != nil {
		return err
	}
	if r.pin.Line() == 0 {
		r.pinStore(s)
	}
	if err := r.defendMetadata(ctx); err != nil {
		return err
	}
	if (s.Empty || s.Line == 0) && r.Keys == nil { // any masters may have this metadata, but only they know of revoked keys
		r.pin.Confirm()
	}
	// The id changes under a running server when a database loses its data.
	if s.ID != r.report.ID {
		r.report = wire.StoreReport{ID: s.ID, Server: r.Server, Location: oneLine(r.Location), Applies: s.Empty, Leaves: r.report.Leaves,
			Replication: r.replication}
	}
	if r.report.Former = nil; r.report.Applies && r.Former != nil {
		r.report.Former = &wire.FormerStore{ID: r.Former.ID, Location: oneLine(r.Former.Location)}
	}
	r.report.Empty, r.report.Joined, r.report.Shared = s.Empty, s.Joined, s.Shared
	// A store that has never joined asks without force first, to learn whether it takes the place of another store.
	r.report.Forced = r.report.Applies && r.AcceptEmpty && (s.Joined || r.successor == s.ID)
	if r.can.Degradable != nil {
		r.noteDegraded(r.can.Degradable.Degraded())
	}
	r.lookAtRestore(ctx)
	stripes := r.lookAtStripes(ctx)
	r.report.BeforeStripes = stripes == nil && r.can.Census != nil && !s.Empty && !r.report.Restoring
	r.lookAtDatabase(ctx)
	mark, markErr := fsck.Unchecked(ctx, r.store)
	if lost, _, err := fsck.LostFiles(ctx, r.store); err == nil && markErr == nil { // otherwise the last count stays
		r.report.LostFiles, r.report.Stripes, r.report.Unchecked = lost, stripes, mark != 0 || r.lacksMark || r.database.lacksMark
	}
	if reason, err := paused.Reason(ctx, r.store); err == nil {
		r.report.Paused = reason != ""
	}
	if r.Sites != nil {
		r.report.SiteTrouble = oneLine(r.Sites.Trouble())
	}
	if r.can.Replicated != nil {
		r.report.Copies = r.can.Replicated.Copies()
	} else if r.alone {
		r.report.Copies = 1
	}
	return nil
}

// lookAtRestore asks the store as a client would. After any other failure the last result stays.
func (r *storeReporter) lookAtRestore(ctx context.Context) {
	if r.can.Raw == nil {
		return
	}
	if _, err := r.store.List(ctx, "/", store.ListOptions{Limit: 1}); err == nil || errors.Is(err, fence.ErrRestoring) {
		r.report.Restoring = err != nil
	}
}

// lookAtStripes returns nil for a store that surely has no stripes. After a failure it claims nothing, so a warning stays.
func (r *storeReporter) lookAtStripes(ctx context.Context) *wire.StripeReport {
	if r.can.Census == nil || r.report.Empty {
		return nil
	}
	if has, _, err := format.Read(ctx, r.store); err == nil && has < format.Stripes {
		return nil
	}
	judged, _ := fsck.Judged(ctx, r.store)
	drops, _ := r.store.Drops(ctx, "", 1)
	leaked, _ := fsck.LeakedFragments(ctx, r.store)
	return &wire.StripeReport{Judged: judged, Leaked: leaked, Drops: len(drops) > 0}
}

// noteDegraded notes which copies of the store are not sound.
func (r *storeReporter) noteDegraded(text string) {
	var unsound []string
	if r.can.Members != nil {
		unsound = r.can.Members.Unsound()
	}
	unsound, _ = wire.UnsoundOrWords(unsound, text)        // this text is not cut
	if len(text) > wire.MaxStoreText && len(unsound) > 1 { // people and older tools need all addresses more than the first reason
		text = strings.Join(unsound, " is not healthy, ") + " is not healthy"
	}
	r.report.Degraded, r.report.Unsound = oneLine(text), unsound
}

// send reports, and follows the verdict.
func (r *storeReporter) send(ctx context.Context) error {
	r.report.Clock, r.contact = r.reportClock(ctx), max(r.contact, unconfirmed)
	verdict, err := r.masters.ReportStore(ctx, &r.report)
	if errors.Is(err, client.ErrNotReached) && r.appeal(ctx) {
		verdict, err = r.masters.ReportStore(ctx, &r.report)
	}
	if err == nil {
		if !r.follows(ctx, &verdict) {
			return client.ErrUnavailable
		}
		r.contact = confirmed
		if err := r.defendMetadata(ctx); err != nil { // the server may have been refused until now
			return err
		}
		r.pin.SetRefusal("")
	}
	if err == nil || errors.Is(err, client.ErrNoStores) {
		if r.deps.Clock != nil {
			r.deps.Clock.Follow(verdict.Clock, r.deps.Now())
		}
		if err := r.endDoubt(ctx); err != nil {
			return err
		}
	}
	switch {
	case errors.Is(err, client.ErrNoStores): // such masters accept every store
		r.report.Applies = false
		return err
	case err != nil || verdict.Pending:
		return err
	case verdict.Replaces != nil && r.AcceptEmpty:
		return r.succeed(ctx)
	case verdict.Replaces != nil:
		return r.refusal(verdict.Replaces)
	}
	if r.report.Applies = false; verdict.LeavesFormer && r.Former != nil {
		r.log.Warn("this filer begins with an empty database, and does not serve the files of the embedded store in its directory. Their chunks are kept",
			"store", r.Former.Location, "advice", "To get the names, start a filer on that directory without the database, on another port. Run "+
				"weed shell -filer=THAT_ADDRESS -c 'fs.meta.save -o=names', stop that filer, and run weed shell -filer="+r.Server+" -c 'fs.meta.load names'. "+
				"weed status reports the embedded store as missing until you run store.forget "+r.Former.ID+" in weed shell")
	}
	for _, w := range verdict.Warnings {
		if !slices.Contains(r.warnings, w) {
			r.log.Warn(w.What, "advice", w.Advice)
		}
	}
	r.warnings, r.report.Deleted = verdict.Warnings, r.deleted(ctx, verdict.Locked)
	if verdict.Skipped != 0 {
		err = fsck.NoteSkipped(ctx, r.store, verdict.Skipped)
	}
	markErr := r.identity.NoteHeir(ctx, verdict.Heir)
	r.lacksMark = markErr != nil
	return errors.Join(err, markErr, r.identity.Join(ctx, verdict.Cluster))
}

// succeed prepares an empty store to take the place of a lost store, and lets the next report force that.
//
// Such a store is not new. The lost store may have had the first format, and its saved metadata is loaded next. Only the operator may end
// the way back to older releases, so the store gives up the format that it began with.
func (r *storeReporter) succeed(ctx context.Context) error {
	if r.can.Raw != nil && !r.report.Joined {
		if _, err := r.can.Raw.Raw(ctx, raw.Request{Op: raw.ResetFormat}); err == nil {
			r.log.Warn("this empty metadata store takes the place of another store, so it begins with the format of weed 0.3.0: " +
				"fs.meta.load in weed shell gives it the format of the saved store, and store.upgrade the latest")
		} else if !errors.Is(err, store.ErrConflict) { // after a conflict, clients have written to the store already
			return err
		}
	}
	r.successor = r.report.ID
	return nil
}

// deleted returns the buckets that certainly no longer exist. The masters then allow the deletion of their collections.
func (r *storeReporter) deleted(ctx context.Context, locked []wire.LockedBucket) (gone []wire.LockedBucket) {
	rows, err := r.store.Buckets()
	if err != nil {
		return nil
	}
	for _, bucket := range locked {
		in, err := objects.New(rows, nil, nil).Bucket(ctx, bucket.Name)
		if errors.Is(err, objects.ErrNoBucket) || err == nil && in.Created.UnixNano() != bucket.Created {
			gone = append(gone, bucket)
		}
	}
	return gone
}

func (r *storeReporter) refusal(known *wire.StoreRecord) error {
	return fmt.Errorf("%w: %s. It would take the place of the store %s (%s), and clients would miss all its files and objects. "+
		"If that store still exists, check the flags and the mounted disks of this server, or first start the server that has it. "+
		"If it is lost, restore it from a backup. To go on with an empty store, start once with %s. In weed shell, "+
		"fs.meta.load then loads saved metadata, and store.forget %[3]s ends the warning",
		ErrEmptyStore, r.Location, known.ID, known.Location, r.AcceptFlag)
}

// oneLine makes a text fit a report.
func oneLine(text string) string {
	text = strings.Trim(fmt.Sprintf("%q", text), `"`)
	return plaintext.Shorten(text, wire.MaxStoreText)
}
