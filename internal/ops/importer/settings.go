package importer

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/events"
	"weed/internal/minio"
	"weed/internal/ops/gateway"
	"weed/s3"
	"weed/s3/xmlbody"
)

// settings are those of a bucket at the source, in the form that they get here.
type settings struct {
	record             objects.Bucket
	events             events.Rules
	differences, notes []string
}

func (s *settings) versioned() bool { return s.record.Versioning != objects.Unversioned }

func (s *settings) differ(format string, args ...any) {
	s.differences = append(s.differences, fmt.Sprintf(format, args...))
}

// isAbsent reports whether a bucket or an object lacks a setting, or the server has no such setting.
func isAbsent(err error) bool {
	var refused *gateway.Error
	return errors.As(err, &refused) && (refused.Status == http.StatusNotImplemented || refused.Code == "NotImplemented" || refused.Code == "MethodNotAllowed" ||
		refused.Status == http.StatusNotFound && refused.Code != "" && refused.Code != "NoSuchBucket")
}

// readSettings returns a refusal if the source hides the bucket, or a setting without which its versions can't be understood.
func (b *bucket) readSettings(ctx context.Context) (*settings, error) {
	s := &settings{}
	plain := func(name string) func([]byte) error {
		return func(document []byte) error { return s3.ReadSetting(&s.record, name, document) }
	}
	s.record.Name, s.record.DropsSlash = b.name, b.Source.isMinIO
	if err := b.Source.await(ctx, b.name); err != nil {
		return nil, err
	}
	for _, one := range []struct {
		name, words string
		needed      bool
		take        func([]byte) error
	}{
		{"versioning", "versioning", true, s.takeVersioning},
		{"object-lock", "object lock", true, s.takeLocking},
		{"location", "region", false, plain("location")},
		{"encryption", "default encryption", false, plain("encryption")},
		{"tagging", "tags", false, plain("tagging")},
		{"cors", "CORS rules", false, plain("cors")},
		{"website", "website", false, plain("website")},
		{"publicAccessBlock", "public access block", false, plain("publicAccessBlock")},
		{"policy", "policy", false, func(document []byte) error { return s.takePolicy(document, b.Source.isMinIO) }},
		{"acl", "ACL", false, s.checkACL},
		{"lifecycle", "lifecycle rules", false, s.takeLifecycle},
		{"notification", "event rules", false, func(document []byte) error { return s.takeEvents(document, b.targets) }},
		{"replication", "replication rules", false, s.checkReplication},
	} {
		var document []byte
		err := b.Source.persist(ctx, func() (err error) {
			document, err = b.Source.document(ctx, gateway.Request{Bucket: b.name, Query: gateway.Sub(one.name)})
			return err
		})
		switch {
		case isAbsent(err), !one.needed && gateway.HasStatus(err, http.StatusNotFound) && gateway.HasCode(err, ""): // Garage sends no code
			continue
		case err == nil && (len(document) == 0 || bytes.Contains(document[:min(len(document), 200)], []byte("<ListBucketResult"))):
			continue // some servers answer an unknown operation with a listing
		case err != nil && (one.needed || !isRefusal(err)):
			return nil, err
		case err == nil:
			err = one.take(document)
		}
		if err != nil && one.needed {
			return nil, fmt.Errorf("the %s of %s can't be read: %w", one.words, b, err)
		} else if err != nil {
			s.differ("left out: its %s: %s", one.words, reason(err))
		}
	}
	return s, b.readQuota(ctx, s)
}

func (b *bucket) readQuota(ctx context.Context, s *settings) error {
	if !b.Source.isMinIO {
		return nil
	}
	return b.Source.persist(ctx, func() (err error) {
		s.record.Quota.Bytes, err = b.Source.Admin().Quota(ctx, b.name)
		if errors.Is(err, minio.ErrForbidden) || errors.Is(err, minio.ErrNoAdminAPI) {
			s.differ("left out: its quota, if it has one: %v", err)
		} else if err != nil {
			return sourceError{err}
		}
		return nil
	})
}

func (s *settings) takeVersioning(document []byte) error {
	var v struct {
		Status           objects.Versioning
		MfaDelete        string
		ExcludeFolders   bool
		ExcludedPrefixes []string `xml:"ExcludedPrefixes>Prefix"`
	}
	if err := xml.Unmarshal(document, &v); err != nil {
		return err
	}
	if v.Status == objects.Enabled || v.Status == objects.Suspended {
		s.record.Versioning = v.Status
	}
	if v.ExcludeFolders || len(v.ExcludedPrefixes) > 0 {
		s.differ("weed keeps versions of all keys, also of folders and of the prefixes %q, which the source excludes", v.ExcludedPrefixes)
	}
	if v.MfaDelete == "Enabled" {
		s.differ("left out: MFA delete")
	}
	return nil
}

func (s *settings) takeLocking(document []byte) error {
	var l gateway.Locking
	err := xml.Unmarshal(document, &l)
	if l.State == "Enabled" {
		s.record.Locking = objects.Locking{Enabled: true, Mode: l.Default.Mode, Days: l.Default.Days, Years: l.Default.Years}
	}
	if d := l.Default; d.Mode != "" && (!xmlbody.IsMode(d.Mode) || d.Days < 0 || d.Years < 0 || (d.Days == 0) == (d.Years == 0)) {
		return errors.New("its default retention is not valid")
	}
	return err
}

func (s *settings) takePolicy(document []byte, isMinIO bool) error {
	if isMinIO {
		translated, notes, err := minio.TranslateBucketPolicy(s.record.Name, document)
		if s.notes = append(s.notes, notes...); translated == nil {
			return err
		}
		s.notes = append(s.notes, "its policy binds only anonymous clients, by a condition that mc anonymous can't read or remove: "+
			"to close the bucket, use aws s3api delete-bucket-policy")
		document = translated
	} else if namesUsers(document) {
		return errors.New("it names users of the source, and a user of the same name here may be somebody else")
	}
	return s3.ReadSetting(&s.record, "policy", document)
}

// namesUsers reports whether a policy has a principal other than everybody.
func namesUsers(document []byte) bool {
	type statement struct{ Principal, NotPrincipal json.RawMessage }
	var many struct{ Statement []statement }
	if json.Unmarshal(document, &many) != nil {
		var one struct{ Statement statement }
		_ = json.Unmarshal(document, &one) // a statement without a principal is refused below
		many.Statement = []statement{one.Statement}
	}
	return slices.ContainsFunc(many.Statement, func(s statement) bool {
		who := strings.Join(strings.Fields(string(s.Principal)), "")
		return s.NotPrincipal != nil || who != `"*"` && who != `{"AWS":"*"}` && who != `{"AWS":["*"]}`
	})
}

func (s *settings) checkACL(document []byte) error {
	var list struct {
		Owner  string `xml:"Owner>ID"`
		Grants []struct {
			ID  string `xml:"Grantee>ID"`
			URI string `xml:"Grantee>URI"`
		} `xml:"AccessControlList>Grant"`
	}
	err := xml.Unmarshal(document, &list)
	for _, g := range list.Grants {
		if g.URI != "" || g.ID != list.Owner && list.Owner != "" { // Garage names no owner, and shows the rights of the key
			return errors.New("it grants rights to others than the owner: use a bucket policy for them")
		}
	}
	return err
}

func (s *settings) checkReplication(document []byte) error {
	rules, err := children(document)
	if slices.ContainsFunc(rules, func(e element) bool { return e.XMLName.Local == "Rule" }) {
		return errors.New("weed does not replicate by such rules")
	}
	return err
}

// element is a child of a document's root, as it was written.
type element struct {
	XMLName xml.Name
	ID      string `xml:"ID"`
	EventID string `xml:"Id"`
	Inner   string `xml:",innerxml"`
}

func (e *element) text() string {
	return "<" + e.XMLName.Local + ">" + e.Inner + "</" + e.XMLName.Local + ">"
}

func children(document []byte) ([]element, error) {
	var root struct {
		Children []element `xml:",any"`
	}
	err := xml.Unmarshal(document, &root)
	return root.Children, err
}

// takeLifecycle takes each rule whole or not at all. A rule without one of its conditions would delete more.
func (s *settings) takeLifecycle(document []byte) error {
	read := func(into *objects.Bucket, rules string) error {
		return s3.ReadSetting(into, "lifecycle", []byte("<LifecycleConfiguration>"+rules+"</LifecycleConfiguration>"))
	}
	rules, err := children(document)
	var taken strings.Builder
	for i, rule := range slices.DeleteFunc(rules, func(e element) bool { return e.XMLName.Local != "Rule" }) {
		if err := read(&objects.Bucket{}, rule.text()); err != nil {
			var inRule interface{ WithoutPlace() error }
			if errors.As(err, &inRule) { // in the trial each rule has the number 1
				err = inRule.WithoutPlace()
			}
			s.differ("left out: its lifecycle rule %d (%q): %s", i+1, rule.ID, reason(err))
		} else {
			taken.WriteString(rule.text())
		}
	}
	if taken.Len() == 0 {
		return err
	}
	return read(&s.record, taken.String())
}

// takeEvents takes the rules that would send the same events to a target of the same name.
func (s *settings) takeEvents(document []byte, targets []string) error {
	read := func(rules string) (events.Rules, error) {
		return xmlbody.ReadNotification(strings.NewReader("<NotificationConfiguration>" + rules + "</NotificationConfiguration>"))
	}
	rules, err := children(document)
	if err != nil {
		return err
	}
	var taken strings.Builder
	for i, rule := range rules {
		one, err := read(rule.text())
		switch {
		case err != nil:
		case len(one[0].Unsent()) > 0:
			err = fmt.Errorf("weed does not send %s", strings.Join(one[0].Unsent(), ", "))
		case strings.Contains(one[0].Prefix+one[0].Suffix, "*"):
			err = errors.New("its filter has a wildcard")
		case !slices.Contains(targets, one[0].Target()):
			err = fmt.Errorf("this bucket has no target for %s: create the target %q with s3.target.set in weed shell", one[0].ARN, one[0].Target())
		default:
			taken.WriteString(rule.text())
			continue
		}
		s.differ("left out: its event rule %d (%q): %s", i+1, rule.EventID, reason(err))
	}
	s.events, err = read(taken.String())
	return err
}
