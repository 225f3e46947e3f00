package iam

import (
	"strconv"
	"strings"

	"weed/s3/keyring"
)

// The policy's own record always holds the version that is in effect, because servers read nothing else. The other versions are
// notes named policy/NAME/vN. A note of the version in effect may exist, and is ignored.

// maxVersions is the limit of AWS.
const maxVersions = 5

func versionID(index int) string { return "v" + strconv.Itoa(index+1) }

func (v *view) defaultVersion(p *keyring.Entry) string { return versionID(v.note(p).Version) }

func (v *view) versions(p *keyring.Entry) map[string]*keyring.Entry {
	all := map[string]*keyring.Entry{}
	prefix := noteName(p) + "/"
	for _, e := range v.EntriesWith(keyring.Note, prefix) {
		all[e.Name[len(prefix):]] = e
	}
	all[v.defaultVersion(p)] = p
	return all
}

func describeVersion(id string, version *keyring.Entry) []element {
	return []element{text("VersionId", id), flag("IsDefaultVersion", version.Kind == keyring.Policy), date("CreateDate", version.Created)}
}

// version returns the policy and the version that the call names.
func (r *request) version() (v *view, p, version *keyring.Entry, err error) {
	if v, p, err = ofPolicy.find(r); err != nil {
		return nil, nil, nil, err
	}
	if version = v.versions(p)[r.Params.Get("VersionId")]; version == nil {
		err = noSuchEntity.because("The policy %s has no version %.20q.", p.Name, r.Params.Get("VersionId"))
	}
	return v, p, version, err
}

func (r *request) keepVersion(p *keyring.Entry, id string, document []byte) (keyring.Entry, error) {
	return r.records.Set(r.ctx, keyring.Note, noteName(p)+"/"+id, func(e *keyring.Entry) { e.Document = document })
}

// putInEffect saves the old version first, so that no failure loses a document.
func (r *request) putInEffect(v *view, p *keyring.Entry, id string, document []byte) error {
	number, err := strconv.Atoi(strings.TrimPrefix(id, "v"))
	if err != nil {
		return err
	}
	if _, err := r.keepVersion(p, v.defaultVersion(p), p.Document); err != nil {
		return err
	}
	if err := ofPolicy.change(r, func(e *keyring.Entry) error { e.Document = document; return nil }); err != nil {
		return err
	}
	return r.changeNote(p, func(n *note) { n.Version = number - 1 })
}

func createVersion(r *request) ([]element, error) {
	v, p, err := ofPolicy.find(r)
	if err != nil {
		return nil, err
	}
	document, err := r.policyDocument()
	switch {
	case err != nil:
		return nil, err
	case p.IsOfAWS():
		return nil, accessDenied.because("The policy %s is one of AWS, and can't be changed. Create your own.", p.Name)
	case len(v.versions(p)) >= maxVersions:
		return nil, limitExceeded.because("A policy has at most %d versions. Delete one first.", maxVersions)
	}
	var id string
	if err := r.changeNote(p, func(n *note) { n.LastVersion++; id = versionID(n.LastVersion) }); err != nil {
		return nil, err
	}
	version, err := r.keepVersion(p, id, document)
	if err == nil && r.Params.Get("SetAsDefault") == "true" {
		err, version.Kind = r.putInEffect(v, p, id, document), keyring.Policy
	}
	return []element{group("PolicyVersion", describeVersion(id, &version)...)}, err
}

func setDefaultVersion(r *request) ([]element, error) {
	v, p, version, err := r.version()
	if err != nil || version == p {
		return nil, err
	}
	return nil, r.putInEffect(v, p, r.Params.Get("VersionId"), version.Document)
}

func getVersion(r *request) ([]element, error) {
	_, _, version, err := r.version()
	if err != nil {
		return nil, err
	}
	return []element{group("PolicyVersion", append(describeVersion(r.Params.Get("VersionId"), version), policyText("Document", version.Document))...)}, nil
}

func deleteVersion(r *request) ([]element, error) {
	_, p, version, err := r.version()
	if err != nil {
		return nil, err
	}
	if version == p {
		return nil, deleteConflict.because("Cannot delete the default version of a policy.")
	}
	return nil, r.records.Remove(r.ctx, keyring.Note, version.Name)
}

func listVersions(r *request) ([]element, error) {
	v, p, err := ofPolicy.find(r)
	if err != nil {
		return nil, err
	}
	l := listing{}
	for id, version := range v.versions(p) {
		l.add(id, describeVersion(id, version)...)
	}
	return r.page("Versions", l)
}
