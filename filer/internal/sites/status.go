package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/filer/objects"
	"weed/internal/task/pause"
	"weed/internal/wire"
)

const (
	// silentAfter is how long a sender may give no sign of life.
	silentAfter = 3 * time.Minute
	// refusedFor is how long a mirror reports a refusal. A home that insists asks again sooner.
	refusedFor   = 3 * maxBackoff
	metricsEvery = 5 * time.Second
)

func (a *admin) status(ctx context.Context) error {
	a.result.KeepDays = a.r.keepDays()
	for i := range a.r.Sites {
		p := &a.r.Sites[i]
		one := wire.Site{Name: p.Name, Endpoint: p.Endpoint, Accepts: p.Accepts, MirrorsAll: p.MirrorsAll, Rate: p.Rate}
		if _, err := p.key(a.Secret()); err != nil {
			one.Problem = err.Error()
		} else if p.Life != a.r.life && p.MirrorsAll {
			one.Problem = fmt.Sprintf("this site was restored, so it sends no new buckets and no users, also no revocations, until site.mirror -all -to=%s", p.Name)
		} else if p.Life != a.r.life {
			one.Problem = "this site was restored, so it takes no new buckets until site.set " + p.Name
		}
		p.Users.describe(p, &one)
		a.result.Sites = append(a.result.Sites, one)
	}
	space, err := a.room(ctx)
	if err != nil {
		return err
	}
	a.result.AsideBytes, a.result.AsideLimit = space.used(), space.figure.Limit
	list, err := a.linked(ctx)
	for i := 0; i < len(list) && err == nil; i++ {
		b, _ := a.bucket(list[i].Name) // Do has seen that the store has buckets
		var link wire.BucketLink
		if link, err = b.status(ctx, a.r, &list[i]); err == nil {
			if list[i].Site.Role == objects.Mirror {
				link.Problem = cmp.Or(link.Problem, textOf(space.Check()), space.figure.shortage(lag{Bytes: link.LagBytes, Copied: !link.Comparing}))
			}
			a.result.Buckets = append(a.result.Buckets, link)
		} else if errors.Is(err, objects.ErrNoBucket) {
			err = nil
		}
	}
	return err
}

func (b *bucket) status(ctx context.Context, r *registry, in *objects.Bucket) (link wire.BucketLink, err error) {
	own := in.Site
	link = wire.BucketLink{Bucket: b.name, Role: string(own.Role), Site: own.Peer, Epoch: own.Epoch}
	n, err := b.notes(ctx, own.Term)
	if err != nil {
		return link, err
	}
	if own.Role == objects.Mirror {
		b.mirrorStatus(&link, n, own.Life != r.life)
	} else if err := b.homeStatus(ctx, &link, n); err != nil {
		return link, err
	}
	if _, err := r.find(own.Peer); err != nil {
		link.Problem = err.Error()
	}
	_, link.Unsent = n.rows[objects.NoteUnsent]
	link.AsideBytes, _ = get[int64](n, noteAside)
	return link, nil
}

// homeStatus reads the lag from the marks themselves, so it is true also while no server sends. The report adds what a long queue hides.
func (b *bucket) homeStatus(ctx context.Context, link *wire.BucketLink, n notes) error {
	l, whole, err := b.measure(ctx, marksAtOnce)
	last, reported := get[report](n, noteReport)
	p, _ := get[progress](n, noteProgress)
	if !whole && reported {
		if l.Keys, l.Bytes = max(l.Keys, last.Lag.Keys), max(l.Bytes, last.Lag.Bytes); last.Lag.Oldest.Before(l.Oldest) {
			l.Oldest = last.Lag.Oldest
		}
	}
	if p.Copied {
		link.CompleteAsOf = l.Oldest
	} else if !p.Began.IsZero() && p.Began.Before(l.Oldest) {
		l.Oldest = p.Began
	}
	link.LagSeconds, link.LagKeys, link.LagBytes, link.Comparing = l.At.Sub(l.Oldest).Seconds(), l.Keys, l.Bytes, p.Compared.IsZero()
	if link.Problem, link.Failing = last.Problem, last.Failing; reported && l.At.Sub(last.At) > silentAfter {
		link.Problem = "no server of this site sends the changes: a filer or a gateway needs the secret of the cluster for that"
	}
	if proof, found := get[wire.SiteProof](n, noteProof); found {
		link.Proof = &proof
	}
	return err
}

func (b *bucket) mirrorStatus(link *wire.BucketLink, n notes, restored bool) {
	now := b.Now()
	l, heard := get[lag](n, noteHeard)
	awaited, awaits := get[time.Time](n, noteAwaited)
	if link.LagKeys, link.LagBytes, link.Comparing = l.Keys, l.Bytes, !l.Copied; heard {
		link.LagSeconds = max(now.Sub(l.Oldest).Seconds(), 0)
	} else if awaits {
		link.LagSeconds = max(now.Sub(awaited).Seconds(), 0)
	}
	if l.Copied {
		link.CompleteAsOf = l.Oldest
	}
	if last, found := get[refusal](n, noteRefused); found && now.Sub(last.At).Abs() < refusedFor {
		link.Failing = []wire.FailingKey{last.FailingKey}
	}
	o, offered := get[offer](n, noteOffer)
	if offered {
		link.Offer = &o.SiteOffer
	}
	switch {
	case offered && (restored || !l.At.After(o.At)):
		link.Problem = fmt.Sprintf("one of the sites is new or was restored: site.accept %s shows what would change here", b.name)
	case restored:
		link.Problem = "this site was restored, and accepts nothing until you agree: wait until the home has compared the sites, and then run site.accept here. " +
			"If the other site is a mirror too, run site.promote -force at the site with the better state"
	case n.term == "":
		link.Problem = "no home sends to this mirror: site.mirror at the home starts again, and site.promote -force or site.unlink here opens the bucket"
	case heard && now.Sub(l.At).Abs() > silentAfter:
		link.Problem = "the home has not called since " + l.At.UTC().Format(time.RFC3339) + ": it is down or cut off, or no longer has the bucket"
	case !heard && awaits && now.Sub(awaited).Abs() > silentAfter:
		link.Problem = "the home has not begun to send: it is down or cut off, or lacks the endpoint of this site. See site.status there"
	default:
		link.Problem = n.unreadable()
	}
}

// Metrics show the links as this server last read them. All servers of a store show the same figures.
type Metrics struct {
	mu                     sync.Mutex
	links                  []wire.BucketLink
	read                   time.Time
	trouble                string
	asideBytes, asideLimit int64
}

// NewMetrics registers the metrics.
func NewMetrics(r prometheus.Registerer) *Metrics {
	m := &Metrics{}
	r.MustRegister(m)
	return m
}

func (m *Metrics) follow(ctx context.Context, s *Service) {
	for pause.For(ctx, metricsEvery) {
		if _, version, err := s.Store.Setting(ctx, settingSites); err != nil || version == 0 {
			continue
		}
		if now, err := s.Do(ctx, &wire.SiteOrder{Do: wire.SiteStatus}); err == nil {
			m.mu.Lock()
			m.links, m.read = slices.Concat(now.Buckets, usersOf(now.Sites)), time.Now()
			m.trouble, m.asideBytes, m.asideLimit = cmp.Or(now.Troubles()...), now.AsideBytes, now.AsideLimit
			m.mu.Unlock()
		}
	}
}

// Trouble returns the first problem of a link, or "".
func (m *Metrics) Trouble() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.trouble
}

func ofLink(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("weed_site_"+name, help, []string{"site", "role", "bucket"}, nil)
}

var (
	lagSecondsDesc = ofLink("lag_seconds", "Age of the oldest change that the mirror may lack.")
	lagBytesDesc   = ofLink("lag_bytes", "About the bytes that the mirror lacks.")
	lagKeysDesc    = ofLink("lag_keys", "Keys whose changes the mirror has not confirmed.")
	troubleDesc    = ofLink("trouble", "1 while site.status reports a problem, a failing key, a difference or unsent changes.")
	asideDesc      = prometheus.NewDesc("weed_site_aside_bytes", "Bytes that the buckets of this site have set aside.", nil, nil)
	asideLimitDesc = prometheus.NewDesc("weed_site_aside_limit_bytes", "Bytes that may be set aside before the mirrors take no more contents.", nil, nil)
)

// Describe implements prometheus.Collector.
func (*Metrics) Describe(out chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{lagSecondsDesc, lagBytesDesc, lagKeysDesc, troubleDesc, asideDesc, asideLimitDesc} {
		out <- d
	}
}

// Collect implements prometheus.Collector.
func (m *Metrics) Collect(out chan<- prometheus.Metric) {
	m.mu.Lock()
	links, stale := m.links, time.Since(m.read) > silentAfter
	aside, limit := m.asideBytes, m.asideLimit
	m.mu.Unlock()
	if len(links) > 0 || aside > 0 {
		out <- prometheus.MustNewConstMetric(asideDesc, prometheus.GaugeValue, float64(aside))
		out <- prometheus.MustNewConstMetric(asideLimitDesc, prometheus.GaugeValue, float64(limit))
	}
	for i := range links {
		l, trouble := &links[i], 0.0
		if stale || l.IsTroubled() {
			trouble = 1
		}
		for d, value := range map[*prometheus.Desc]float64{lagSecondsDesc: l.LagSeconds, lagBytesDesc: float64(l.LagBytes), lagKeysDesc: float64(l.LagKeys), troubleDesc: trouble} {
			out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, l.Site, l.Role, l.Bucket)
		}
	}
}
