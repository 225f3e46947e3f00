package problems

import (
	"cmp"
	"slices"
	"time"

	"weed/internal/wire"
)

// ofCertificates has one problem for each certificate of a host, however many of its processes report it.
func ofCertificates(o *wire.Overview, now time.Time) (all []Problem) {
	type due struct {
		host string
		wire.DueCertificate
	}
	var found []due
	for _, report := range o.Hosts {
		for _, c := range report.Certificates {
			found = append(found, due{report.Host, c})
		}
	}
	slices.SortFunc(found, func(a, b due) int {
		return cmp.Or(cmp.Compare(a.host, b.host), cmp.Compare(a.File, b.File), cmp.Compare(a.NotAfter, b.NotAfter))
	})
	for _, c := range slices.CompactFunc(found, func(a, b due) bool { return a.host == b.host && a.File == b.File }) {
		end := time.Unix(c.NotAfter, 0).UTC()
		f := Fields{"host": c.host, "file": c.File, "date": end.Format("2006-01-02 15:04 UTC")}
		if now.After(end) {
			all = append(all, New(CertificateExpired, f).since(end))
		} else {
			all = append(all, New(CertificateExpires, f))
		}
	}
	return all
}
