// Package certexpiry tracks when the TLS certificates of a process expire, for weed status and for the metrics. It loads no certificate for use.
package certexpiry

import (
	"crypto/x509"
	"encoding/pem"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// A warning begins maxWarning before the expiry, but only in the last of warningShare parts of the lifetime. Otherwise a short-lived certificate
// would always have a warning, although it is renewed in time. The alert rule has the same numbers.
const (
	maxWarning   = 14 * 24 * time.Hour
	warningShare = 4
)

// Validity is the period in which a file of certificates is usable.
type Validity struct {
	Name                string // the file, or else a description
	NotBefore, NotAfter time.Time
}

// IsDue reports whether the certificate has expired, or will soon.
func (v Validity) IsDue(now time.Time) bool {
	return v.NotAfter.Sub(now) < min(maxWarning, v.NotAfter.Sub(v.NotBefore)/warningShare)
}

func byExpiry(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }

// OfChain returns the validity of a certificate with its intermediates, which ends when any of them expires. It is empty for an empty chain.
func OfChain(name string, chain []*x509.Certificate) []Validity {
	if len(chain) == 0 {
		return nil
	}
	first := slices.MinFunc(chain, byExpiry)
	return []Validity{{name, first.NotBefore, first.NotAfter}}
}

// OfAuthorities returns the validity of a PEM file of authorities, which ends when all of them have expired: a bundle often keeps an
// old authority beside its successor. It is empty for a text without certificates.
func OfAuthorities(name string, text []byte) []Validity {
	var all []*x509.Certificate
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if parsed, err := x509.ParseCertificate(block.Bytes); err == nil { // a pool skips the others, too
			all = append(all, parsed)
		}
	}
	if len(all) == 0 {
		return nil
	}
	return OfChain(name, []*x509.Certificate{slices.MaxFunc(all, byExpiry)})
}

// A Set has the certificates of a process. The zero Set is empty. It is a prometheus.Collector, and is safe for concurrent use.
type Set struct {
	mu      sync.Mutex
	sources []func() []Validity
}

// Add adds a function that returns some certificates as they are loaded at the time of its call. A nil Set ignores it.
func (s *Set) Add(source func() []Validity) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sources = append(s.sources, source)
}

// All returns each name once, the earliest expiry first. A nil Set has none.
func (s *Set) All() (all []Validity) {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	sources := slices.Clone(s.sources)
	s.mu.Unlock()
	var found []Validity
	for _, source := range sources {
		found = append(found, source()...)
	}
	slices.SortStableFunc(found, func(a, b Validity) int { return a.NotAfter.Compare(b.NotAfter) })
	for _, v := range found {
		v.Name = strings.ToValidUTF8(v.Name, "?") // as a label must be
		if !slices.ContainsFunc(all, func(other Validity) bool { return other.Name == v.Name }) {
			all = append(all, v)
		}
	}
	return all
}

var (
	expiryMetric = prometheus.NewDesc("weed_certificate_expiry_timestamp_seconds",
		"Unix time at which a loaded TLS certificate expires.", []string{"file"}, nil)
	lifetimeMetric = prometheus.NewDesc("weed_certificate_lifetime_seconds",
		"Length of the period for which a loaded TLS certificate was issued.", []string{"file"}, nil)
)

// Describe implements prometheus.Collector.
func (s *Set) Describe(out chan<- *prometheus.Desc) {
	out <- expiryMetric
	out <- lifetimeMetric
}

// Collect implements prometheus.Collector.
func (s *Set) Collect(out chan<- prometheus.Metric) {
	for _, v := range s.All() {
		out <- prometheus.MustNewConstMetric(expiryMetric, prometheus.GaugeValue, float64(v.NotAfter.Unix()), v.Name)
		out <- prometheus.MustNewConstMetric(lifetimeMetric, prometheus.GaugeValue, float64(v.NotAfter.Unix()-v.NotBefore.Unix()), v.Name)
	}
}
