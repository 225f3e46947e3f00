package wire

import (
	"fmt"
	"time"
)

const (
	// PathSites takes a SiteOrder at a filer, and responds with lines of SiteResult. The last line has Done or Failure.
	PathSites = "/.weed/sites"
	// PathSiteLink takes the calls of another site at an S3 port. No bucket can have its name.
	PathSiteLink = "/.weed-site"
	// PathSiteKey takes a SiteOrder with SiteKey at an S3 port. An administrator signs it like an S3 request.
	PathSiteKey = "/.weed-site-key"
)

// What a SiteOrder asks for.
const (
	SiteStatus  = "status"
	SiteKey     = "key"
	SiteAdd     = "add"
	SiteSet     = "set"
	SiteRemove  = "remove"
	SiteMirror  = "mirror"
	SiteUnlink  = "unlink"
	SitePromote = "promote"
	SiteDemote  = "demote"
	SiteAccept  = "accept"
	SiteVerify  = "verify"
	SiteAside   = "aside"
	SiteRestore = "restore"
	SiteDiscard = "discard"
	SiteKeep    = "keep"

	SiteAcknowledge = "acknowledge"
	// A preview is an order of its own, because a server of release 0.4.0 would ignore a field and do the work.
	SitePreviewRestore   = "previewRestore"
	SitePreviewPromotion = "previewPromotion"
)

// SiteOrder is a request of an administrator about links with other sites. Fields that are left out stay as they are.
type SiteOrder struct {
	Do     string `json:"do"`
	Site   string `json:"site,omitempty"`
	Bucket string `json:"bucket,omitempty"`

	Endpoint  string   `json:"endpoint,omitempty"`
	PlainHTTP bool     `json:"plainHttp,omitempty"` // the endpoint may be http:// beyond loopback
	CA        string   `json:"ca,omitempty"`        // certificates in PEM
	Key       string   `json:"key,omitempty"`       // of the link
	Accepts   []string `json:"accepts,omitzero"`    // the buckets that the other site may mirror to this site; "*" for all, with users
	Rate      *int64   `json:"rate,omitempty"`      // bytes a second; 0 for no limit
	All       bool     `json:"all,omitempty"`

	Force bool   `json:"force,omitempty"`
	Offer string `json:"offer,omitempty"` // the id of the offer that is accepted; "" for the changes that locks have refused
	Deep  bool   `json:"deep,omitempty"`
	Fix   bool   `json:"fix,omitempty"`

	// These select among what is set aside.
	Prefix string    `json:"prefix,omitempty"`
	Since  time.Time `json:"since,omitzero"`
	ID     string    `json:"id,omitempty"`
	Unsent bool      `json:"unsent,omitempty"`
	After  []byte    `json:"after,omitempty"` // Next of the page before
	To     string    `json:"to,omitempty"`    // the bucket that a restore writes
	Days   int       `json:"days,omitempty"`
}

// IsAboutATime reports whether a restore gives each key its state at the time Since. Otherwise it copies what the order selects.
func (o *SiteOrder) IsAboutATime() bool { return !o.Since.IsZero() && o.ID == "" && !o.Unsent }

// SiteResult is the outcome of a SiteOrder.
type SiteResult struct {
	Done    bool   `json:"done,omitempty"`
	Failure string `json:"failure,omitempty"`

	Sites    []Site       `json:"sites,omitempty"`
	Buckets  []BucketLink `json:"buckets,omitempty"`
	KeepDays int          `json:"keepDays,omitempty"`
	Key      string       `json:"key,omitempty"`
	Proofs   []SiteProof  `json:"proofs,omitempty"`
	Aside    []SetAside   `json:"aside,omitempty"`
	Next     []byte       `json:"next,omitempty"`
	Count    int64        `json:"count,omitempty"`
	Notes    []string     `json:"notes,omitempty"` // sentences for the administrator

	Restored *SiteRestored `json:"restored,omitempty"`
	// AsideBytes is what all buckets have set aside. At AsideLimit the mirrors take no more contents.
	AsideBytes int64 `json:"asideBytes,omitempty"`
	AsideLimit int64 `json:"asideLimit,omitempty"`
}

// SiteRestored counts what a restore has changed, or would change.
type SiteRestored struct {
	Objects  int64    `json:"objects"`
	Bytes    int64    `json:"bytes"`
	Deleted  int64    `json:"deleted"` // keys that had no object at the time
	Gone     int64    `json:"gone"`    // keys whose version of the time is not at this site
	Failed   int64    `json:"failed"`
	Examples []string `json:"examples,omitempty"`
}

// Site is another site, as this site knows it.
type Site struct {
	Name       string     `json:"name"`
	Endpoint   string     `json:"endpoint,omitempty"`
	Accepts    []string   `json:"accepts,omitempty"`
	MirrorsAll bool       `json:"mirrorsAll,omitempty"`
	Rate       int64      `json:"rate,omitempty"`
	Users      string     `json:"users,omitempty"` // "home" or "mirror" if users are mirrored over the link
	Offer      *SiteOffer `json:"offer,omitempty"` // about users
	Problem    string     `json:"problem,omitempty"`
	// Locked counts and names the mirrored users and keys that are revoked here, and enabled at their home.
	Locked string `json:"locked,omitempty"`
}

// BucketLink is the state of a bucket that is a home or a mirror.
type BucketLink struct {
	Bucket string `json:"bucket"`
	Role   string `json:"role"` // home, leaving, mirror or unlinked
	Site   string `json:"site"`
	Epoch  uint64 `json:"epoch"`

	// CompleteAsOf is a time before which the mirror has all changes. It is zero until the first copy is complete.
	CompleteAsOf time.Time `json:"completeAsOf,omitzero"`
	LagSeconds   float64   `json:"lagSeconds"`
	LagKeys      int64     `json:"lagKeys"`
	LagBytes     int64     `json:"lagBytes"`
	Comparing    bool      `json:"comparing,omitempty"`  // the search for existing keys is not finished
	AsideBytes   int64     `json:"asideBytes,omitempty"` // set aside at this site

	Problem string       `json:"problem,omitempty"`
	Failing []FailingKey `json:"failing,omitempty"` // some of them
	Unsent  bool         `json:"unsent,omitempty"`  // changes that this site had never sent are set aside
	Offer   *SiteOffer   `json:"offer,omitempty"`
	Proof   *SiteProof   `json:"proof,omitempty"` // the last one
}

// IsTroubled reports whether an administrator should look at the link.
func (b *BucketLink) IsTroubled() bool {
	return b.Problem != "" || len(b.Failing) > 0 || b.Unsent || b.Proof != nil && !b.Proof.IsEqual()
}

// State sums the link up in one word.
func (b *BucketLink) State() string {
	switch {
	case b.IsTroubled():
		return "trouble"
	case b.CompleteAsOf.IsZero():
		return "copying"
	}
	return "following"
}

// Troubles returns a sentence for each thing in a status that needs an administrator.
func (r *SiteResult) Troubles() (list []string) {
	for i := range r.Sites {
		if s := &r.Sites[i]; s.Problem != "" {
			list = append(list, fmt.Sprintf("%s: %s.", s.Name, s.Problem))
		}
	}
	for i := range r.Buckets {
		b := &r.Buckets[i]
		if b.Problem != "" {
			list = append(list, fmt.Sprintf("%s: %s.", b.Bucket, b.Problem))
		}
		for _, f := range b.Failing {
			list = append(list, fmt.Sprintf("%s: the key %q is not mirrored: %s.", b.Bucket, f.Key, f.Error))
		}
		if b.Unsent {
			list = append(list, fmt.Sprintf("%s: changes that this site had never sent, or that the other site has lost, are set aside. "+
				"site.aside -unsent %[1]s lists them, and site.aside -acknowledge %[1]s ends this report.", b.Bucket))
		}
		if b.Proof != nil && !b.Proof.IsEqual() {
			list = append(list, fmt.Sprintf("%s: the last comparison has found differences. site.verify names them.", b.Bucket))
		}
	}
	return list
}

// FailingKey is a key that can't be mirrored.
type FailingKey struct {
	Key   string `json:"key"`
	Error string `json:"error"`
}

// SiteOffer says what would change at a mirror if it followed a restored or new home.
type SiteOffer struct {
	ID       string    `json:"id"`
	At       time.Time `json:"at"`
	Added    int64     `json:"added"`
	Changed  int64     `json:"changed"`
	Removed  int64     `json:"removed"`
	Skipped  int64     `json:"skipped,omitempty"` // records of users whose names the mirror has itself
	Locked   int64     `json:"locked,omitempty"`  // users and keys that stay disabled, because the mirror's administrator has revoked them
	Settings bool      `json:"settings,omitempty"`
	Examples []string  `json:"examples,omitempty"`
}

// SiteProof is the outcome of a comparison of a home with its mirror.
type SiteProof struct {
	Bucket    string    `json:"bucket"`
	At        time.Time `json:"at"`
	AsOf      time.Time `json:"asOf"` // all changes before this time were compared
	Keys      int64     `json:"keys"`
	Waiting   int64     `json:"waiting"` // keys whose changes are on their way
	Differing int64     `json:"differing"`
	Named     []string  `json:"named,omitempty"` // the first keys that differ
	Settings  bool      `json:"settings,omitempty"`
	Failure   string    `json:"failure,omitempty"`
}

// IsEqual reports whether the comparison has ended, and has found no difference.
func (p *SiteProof) IsEqual() bool { return p.Differing == 0 && !p.Settings && p.Failure == "" }

// SetAside is something that a mirror has removed or replaced.
type SetAside struct {
	ID      string    `json:"id"`
	Key     string    `json:"key"`
	Kind    string    `json:"kind"` // version, marker, description, settings or deletion
	Version string    `json:"version,omitempty"`
	Size    int64     `json:"size"`
	At      time.Time `json:"at"`
	Unsent  bool      `json:"unsent,omitempty"`
	// RetainedUntil is the end of its retention in compliance mode. Nobody can delete it earlier.
	RetainedUntil time.Time `json:"retainedUntil,omitzero"`
}
