package node

import (
	"crypto/x509"
	"os"
	"time"

	"weed/internal/security/certexpiry"
	"weed/internal/text/plaintext"
	"weed/internal/wire"
)

// A master takes reports of up to 2 KiB.
const (
	maxDueCertificates = 4
	maxFileNameBytes   = 200
)

// dueCertificates returns the certificates of which weed status has to warn.
func dueCertificates(set *certexpiry.Set, now time.Time) (due []wire.DueCertificate) {
	for _, v := range set.All() {
		if v.IsDue(now) && len(due) < maxDueCertificates {
			due = append(due, wire.DueCertificate{File: plaintext.Shorten(v.Name, maxFileNameBytes), NotAfter: v.NotAfter.Unix()})
		}
	}
	return due
}

// validityOfAuthorities reads a file of authorities. The result is empty if the file can't be read, or if its name is "".
func validityOfAuthorities(file string) []certexpiry.Validity {
	text, _ := os.ReadFile(file) // whoever loads the file reports the error
	return certexpiry.OfAuthorities(file, plaintext.Decode(text))
}

// trackCertificates adds the certificates for the database to a set. They are loaded only at the start.
func (f *storeFlags) trackCertificates(set *certexpiry.Set) {
	var chain []*x509.Certificate
	if f.postgresURL != "" {
		chain = f.postgres.ClientCertificates()
	}
	loaded := certexpiry.OfChain("sslcert of -"+f.prefix+"postgres", chain)
	loaded = append(loaded, validityOfAuthorities(f.redisTLS.CAFile())...)
	loaded = append(loaded, validityOfAuthorities(f.cassandraTLS.CAFile())...)
	set.Add(func() []certexpiry.Validity { return loaded })
}
