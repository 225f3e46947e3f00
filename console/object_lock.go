package console

import (
	"cmp"
	"encoding/xml"
	"net/http"
	"slices"
	"strings"
	"time"

	"weed/internal/ops/gateway"
	"weed/s3/xmlbody"
)

const (
	governance = "GOVERNANCE"
	compliance = "COMPLIANCE"
)

var retentionModes = options[string]{{"None", ""}, {"Governance: an administrator can bypass it", governance}, {"Compliance: nobody can shorten it", compliance}}

func modeField(label, mode string) field {
	return retentionModes.field("mode", label, max(slices.IndexFunc(retentionModes, func(o option[string]) bool { return o.value == mode }), 0))
}

var errLocked = &refusal{http.StatusForbidden, "Object lock protects this version, so nothing was changed. A legal hold must be lifted first. " +
	"For governance retention, select “Bypass it” and use a key with that right. Compliance retention can only be extended."}

// A versionLock is what protects one version.
type versionLock struct {
	xmlbody.Retention
	hold bool
}

func lockOf(header http.Header) (l versionLock) {
	l.Mode, l.hold = header.Get("X-Amz-Object-Lock-Mode"), header.Get("X-Amz-Object-Lock-Legal-Hold") == "ON"
	l.Until, _ = time.Parse(time.RFC3339, header.Get("X-Amz-Object-Lock-Retain-Until-Date")) // it is missing without a retention
	return l
}

func (l versionLock) isRetained(mode string) bool { return l.Mode == mode && l.Until.After(time.Now()) }

func (l versionLock) facts() (all []fact) {
	if l.Mode != "" {
		all = append(all, fact{Name: "Retained until", Value: moment(l.Until).Text, Note: strings.ToLower(l.Mode)})
	}
	if l.hold {
		all = append(all, fact{Name: "Legal hold", Value: "on"})
	}
	return all
}

func bypassField() field {
	return field{Name: "bypass", Label: "Governance retention", Checks: []check{{Value: "yes", Label: "Bypass it"}}}
}

func (v *visit) bypassHeader() http.Header {
	if len(v.form().Peek("bypass")) == 0 { // only the checkbox counts, and no link
		return nil
	}
	return http.Header{"X-Amz-Bypass-Governance-Retention": {"true"}}
}

// isLockable reports whether the version can have a lock. A key may have the right to lock, but not to read the bucket's setting.
func (o *object) isLockable() bool {
	if o.isDeleted() || !o.isVersioned() {
		return false
	}
	l, err := o.s3.Locking(o.asking, o.bucket)
	return err != nil || l.State == gateway.Enabled
}

// versionField names the version that the page shows, so that a form can't lock a version that was uploaded later.
func (o *object) versionField() field { return field{Name: "id", Value: o.header.Get(versionHeader)} }

func showRetention(o *object, box *panel) error {
	if box.Omit = !o.isLockable(); box.Omit {
		return nil
	}
	lock, until := lockOf(o.header), ""
	if lock.Mode != "" {
		until = lock.Until.UTC().Format(time.DateTime)
	}
	box.Help = "Nobody can delete this version during its retention. You can always extend a retention. Any other change to governance retention needs the bypass."
	box.Fields = []field{o.versionField(), modeField("Mode", lock.Mode), {Name: "until", Label: "Retain until (UTC)", Value: until, Hint: "YYYY-MM-DD"}}
	if lock.isRetained(lock.Mode) {
		box.State = cell{Text: strings.ToLower(lock.Mode), Class: warning, Badge: true}
	}
	if lock.isRetained(governance) {
		box.Fields = append(box.Fields, bypassField())
	}
	return nil
}

func (o *object) typedRetention() (r xmlbody.Retention, err error) {
	if r.Mode, err = retentionModes.chosen(o.visit, "mode"); err != nil {
		return r, err
	}
	if r.Mode == "" {
		if o.param("until") != "" && lockOf(o.header).Mode == "" { // the visitor would take the version for protected
			err = badInput("Choose the mode of the retention.")
		}
		return r, err
	}
	for _, layout := range []string{time.DateOnly, time.DateTime, time.RFC3339} {
		if r.Until, err = time.Parse(layout, strings.TrimSpace(o.param("until"))); err == nil {
			break
		}
	}
	if err != nil || !r.Until.After(time.Now()) {
		return r, badInput("Enter a time in the future, as YYYY-MM-DD or YYYY-MM-DD hh:mm:ss.")
	}
	if old := lockOf(o.header).Until; r.Until.Equal(old.Truncate(time.Second)) { // the form drops the milliseconds, which would shorten it
		r.Until = old
	}
	return r, nil
}

func saveRetention(o *object) (string, error) {
	retention, err := o.typedRetention()
	if err != nil {
		return "", err
	}
	if retention.Mode == compliance && !o.isConfirmed() {
		o.ask(panel{Title: "Set compliance retention?", Button: "Set retention",
			Help: "Until " + moment(retention.Until).Text + ", nobody can delete this version of " + o.key + " or its bucket. Not even an administrator can undo this."},
			o.Here, "id", "mode", "until", "bypass")
		return "", nil
	}
	r := o.sub("retention").AtVersion(cmp.Or(o.param("id"), o.version))
	if r.Header = o.bypassHeader(); retention.Mode == "" {
		return "The version has no retention now.", o.s3.Put(o.asking, r, []byte("<Retention></Retention>"))
	}
	return "The retention was saved.", o.s3.Put(o.asking, r, retention.AppendXML(nil))
}

func showLegalHold(o *object, box *panel) error {
	box.Omit = !o.isLockable()
	box.Help = "Nobody can delete this version while it has a legal hold. A hold has no end date."
	box.State, box.Button = cell{Text: "off", Badge: true}, "Set legal hold"
	next := "ON"
	if lockOf(o.header).hold {
		box.State, box.Button, next = cell{Text: "on", Class: warning, Badge: true}, "Lift legal hold", "OFF"
	}
	box.Fields = []field{o.versionField(), {Name: "hold", Value: next}}
	return nil
}

func saveLegalHold(o *object) (string, error) {
	hold := struct {
		XMLName xml.Name `xml:"LegalHold"`
		Status  string
	}{Status: o.param("hold")}
	err := o.s3.PutXML(o.asking, o.sub("legal-hold").AtVersion(cmp.Or(o.param("id"), o.version)), hold)
	if gateway.IsLocked(err) {
		err = &refusal{http.StatusForbidden, "Your key may not lift a legal hold. Ask an administrator."}
	}
	return "The legal hold is " + strings.ToLower(hold.Status) + ".", err
}
