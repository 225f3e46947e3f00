package console

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	headerfield "weed/internal/http/field"
	"weed/internal/ops/gateway"
	"weed/internal/text/amount"
)

// An object is a place with the response to its HEAD.
type object struct {
	*place
	header http.Header
}

const versionHeader = "X-Amz-Version-Id"

func (o *object) isVersioned() bool { return o.header.Get(versionHeader) != "" || o.isDeleted() }

// isDeleted reports whether the newest entry of the key is a delete marker.
func (o *object) isDeleted() bool { return o.header.Get("X-Amz-Delete-Marker") == "true" }

// lacksKey reports whether the object's key is with its client, or was deleted. The gateway then says nothing else about the object.
func (o *object) lacksKey() bool {
	return o.header.Get("ETag") == "" && encryptionOf(o.header).Value != ""
}

// objectSections are the boxes on the page of an object.
var objectSections = []section[*object]{
	ofCurrent(section[*object]{name: "share", title: "Share", show: showShare, save: share}),
	{name: "details", title: "Details", show: showDetails},
	ofCurrent(section[*object]{name: "acl", title: "Access", show: showObjectACL, save: saveObjectACL}),
	ofCurrent(section[*object]{name: "metadata", title: "Metadata", show: showMetadata, save: saveMetadata}),
	ofCurrent(section[*object]{name: tagsSection.name, title: tagsSection.title,
		show: func(o *object, box *panel) error { return tagsSection.show(o.place, box) },
		save: func(o *object) (string, error) { return tagsSection.save(o.place) }}),
	{name: "retention", title: "Retention", show: showRetention, save: saveRetention},
	{name: "hold", title: "Legal hold", show: showLegalHold, save: saveLegalHold},
	{name: "versions", title: "Versions", show: showVersions, save: changeVersion},
}

// ofCurrent keeps a section off the pages of a single version and of a deleted object.
func ofCurrent(s section[*object]) section[*object] {
	limited := s
	limited.show = func(o *object, box *panel) error {
		if box.Omit = o.version != "" || o.isDeleted(); box.Omit {
			return nil
		}
		return s.show(o, box)
	}
	limited.save = func(o *object) (string, error) {
		if o.version != "" || o.isDeleted() {
			return "", &refusal{http.StatusConflict, "This works only on the current version of an object."}
		}
		return s.save(o)
	}
	return limited
}

var errNoObject = &refusal{http.StatusNotFound, "There is no such object."}

// head returns the headers of a version, or of the key's newest entry, which may be a delete marker.
func (p *place) head(version string) (http.Header, error) {
	header, err := p.s3.HeadVersion(p.asking, p.bucket, p.key, version)
	var refused *gateway.Error
	switch {
	case errors.As(err, &refused) && encryptionOf(refused.Header).Value != "": // see lacksKey
		return refused.Header, nil
	case !errors.As(err, &refused) || refused.Status != http.StatusNotFound:
		return header, err
	case version != "":
		return nil, &refusal{http.StatusNotFound, "There is no such version."}
	case refused.Header.Get("X-Amz-Delete-Marker") == "true":
		return refused.Header, nil
	}
	return nil, errNoObject
}

func (p *place) object() (*object, error) {
	header, err := p.head(p.version)
	return &object{p, header}, err
}

func showObject(p *place) error {
	p.showPath(p.key)
	o, err := p.object()
	if err != nil {
		return err
	}
	data := link("data", "bucket", p.bucket, "key", p.key)
	switch {
	case o.isDeleted():
		p.Badge = cell{Text: "deleted", Class: warning, Badge: true}
	case p.version != "":
		data = link("data", "bucket", p.bucket, "key", p.key, "version", p.version)
		p.Badge, p.Tools = cell{Text: "one version", Badge: true}, []button{{Text: "Download", Link: data}, {Text: "Current version", Link: p.objectLink()}}
	default:
		p.Tools = []button{{Text: "Download", Link: data},
			{Text: "Delete", Name: "delete", Danger: true, Target: link("objects", "bucket", p.bucket, "prefix", folderOf(p.key), "pick", pick(pickObject, p.key))}}
	}
	showSections(p.visit, o, objectSections) // first, because a slow preview could use up the time
	if o.lacksKey() {
		p.Tools = p.Tools[1:] // all but Download
	} else if !o.isDeleted() {
		p.Preview = o.preview(data)
	}
	return nil
}

func changeObject(p *place) error {
	o, err := p.object()
	if err != nil {
		return err
	}
	return saveSection(p.visit, o, objectSections)
}

var expiration = regexp.MustCompile(`expiry-date="([^"]*)", rule-id="([^"]*)"`)

func showDetails(o *object, box *panel) error {
	if o.isDeleted() {
		box.Help = "This object was deleted: a delete marker hides its versions. Restore a version to get the object back."
		return nil
	}
	if o.lacksKey() {
		box.Help, box.Facts = "The cluster does not have the key of this object, so the console can't read it.", []fact{encryptionOf(o.header)}
		return nil
	}
	bytes, err := strconv.ParseUint(o.header.Get("Content-Length"), 10, 64)
	modified, _ := http.ParseTime(o.header.Get("Last-Modified")) // a gateway always sends it
	box.Facts = []fact{{Name: "Size", Value: size(bytes).Text, Note: amount.Of(bytes, "byte")}, {Name: "Modified", Value: moment(modified).Text},
		{Name: "Type", Value: o.header.Get("Content-Type")}, {Name: "ETag", Value: strings.Trim(o.header.Get("ETag"), `"`)},
		{Name: "S3 URI", Value: "s3://" + o.bucket + "/" + o.key}}
	if o.isVersioned() {
		box.Facts = append(box.Facts, fact{Name: "Version", Value: o.header.Get(versionHeader)})
	}
	if f := encryptionOf(o.header); f.Value != "" {
		box.Facts = append(box.Facts, f)
	}
	box.Facts = append(box.Facts, lockOf(o.header).facts()...)
	if m := expiration.FindStringSubmatch(o.header.Get("X-Amz-Expiration")); m != nil {
		date, _ := http.ParseTime(m[1]) // the gateway has written both
		rule, _ := url.PathUnescape(m[2])
		box.Facts = append(box.Facts, fact{Name: "Expires", Value: moment(date).Text, Note: "lifecycle rule " + rule})
	}
	return err
}

// linkLives end at seven days, which is the limit of a signature.
var linkLives = options[time.Duration]{{"10 minutes", 10 * time.Minute}, {"1 hour", time.Hour}, {"1 day", day}, {"7 days", 7 * day}}

func showShare(o *object, box *panel) error {
	box.Help, box.Button = "Anybody who has the link can download this object until the link expires.", "Create link"
	box.Fields = []field{linkLives.field("expiry", "Expires after", 2), o.endpointField()}
	return nil
}

func share(o *object) (string, error) {
	life, err := linkLives.chosen(o.visit, "expiry")
	if err != nil {
		return "", err
	}
	endpoint, err := o.endpoint()
	if err != nil {
		return "", err
	}
	shared, err := o.s3.Link(endpoint, o.bucket, o.key, life)
	if err != nil {
		return "", err
	}
	text := "The link expires at " + moment(time.Now().Add(life)).Text + "."
	if o.session.accessKey != "" {
		text += " It ends earlier if your key expires or is disabled."
	}
	return "", o.done(o.Here, notice{Text: text, Snippets: []snippet{{"Share link", shared}}})
}

const metaPrefix = "X-Amz-Meta-"

// keptHeaders describe an object, and have no field in the form. A copy that replaces the metadata would drop them.
var keptHeaders = []string{"Content-Disposition", "Content-Encoding", "Content-Language", "Expires", "X-Amz-Storage-Class", "X-Amz-Website-Redirect-Location"}

func showMetadata(o *object, box *panel) error {
	box.Omit = o.lacksKey()
	var pairs []gateway.Pair
	for _, header := range slices.Sorted(maps.Keys(o.header)) {
		if name, ok := strings.CutPrefix(header, metaPrefix); ok {
			value, _ := new(mime.WordDecoder).DecodeHeader(o.header.Get(header)) // S3 encodes all but ASCII
			pairs = append(pairs, gateway.Pair{Key: strings.ToLower(name), Value: cmp.Or(value, o.header.Get(header))})
		}
	}
	box.Help = "Clear a name to remove its entry."
	if o.isVersioned() {
		box.Help += " In a bucket with versioning, saving copies the object to a new version. That works up to 5 GiB."
	}
	box.Fields = []field{{Name: "etag", Value: o.header.Get("ETag")}, {Name: "type", Label: "Content-Type", Value: o.header.Get("Content-Type")},
		{Name: "cache", Label: "Cache-Control", Value: o.header.Get("Cache-Control")}, pairsField("meta", pairs)}
	return nil
}

func saveMetadata(o *object) (string, error) {
	header := http.Header{}
	for _, name := range keptHeaders {
		if value := o.header.Get(name); value != "" {
			header.Set(name, value)
		}
	}
	typed := []gateway.Pair{{Key: "Content-Type", Value: o.param("type")}, {Key: "Cache-Control", Value: o.param("cache")}}
	for _, p := range o.pairs("meta") {
		typed = append(typed, gateway.Pair{Key: metaPrefix + p.Key, Value: p.Value})
	}
	for _, p := range typed {
		if !headerfield.Valid(p.Key, p.Value) || header.Values(p.Key) != nil {
			return "", badInput(strconv.Quote(strings.TrimPrefix(p.Key, metaPrefix)) + " is given twice, or can't be a header: " + headerfield.Rule + ".")
		}
		header.Set(p.Key, strings.TrimSpace(p.Value))
	}
	if isPublic, _, _ := o.publicACL(); isPublic { // the new metadata comes with a copy, and a copy is private
		header.Set("X-Amz-Acl", "public-read")
	}
	ctx, cancel := context.WithTimeout(o.ctx, copyTimeout)
	defer cancel()
	err := o.s3.Describe(ctx, o.bucket, o.key, cmp.Or(o.param("etag"), o.header.Get("ETag")), header)
	if gateway.HasStatus(err, http.StatusPreconditionFailed) {
		err = &refusal{http.StatusConflict, "The object was replaced meanwhile. Load the page again."}
	}
	return "The metadata was saved.", err
}
