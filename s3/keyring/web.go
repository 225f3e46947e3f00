package keyring

import (
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/internal/security/auth"
	"weed/internal/security/webid"
	"weed/s3/access"
	"weed/s3/s3err"
)

// A Mapping gives groups to the web identities of a provider that have a subject, or else that are in one of the provider's groups.
type Mapping struct {
	Provider string   `json:"provider"`
	Subject  string   `json:"subject,omitempty"` // a star at its end stands for any text
	Group    string   `json:"group,omitempty"`
	To       []string `json:"to,omitempty"` // groups of this cluster
}

func (m *Mapping) name() string {
	return m.Provider + "/" + hex.EncodeToString(auth.Hash(m.Subject + "\x00" + m.Group)[:10])
}

func (m *Mapping) includes(who *webid.Identity) bool {
	if prefix, isPattern := strings.CutSuffix(m.Subject, "*"); isPattern {
		return strings.HasPrefix(who.Subject, prefix)
	}
	return m.Subject != "" && m.Subject == who.Subject || m.Group != "" && slices.Contains(who.Groups, m.Group)
}

// decode reads the document of an entry. ok is false if the record is sealed with another secret.
func decode[T Mapping | storedProvider](e *Entry) (value T, ok bool) {
	err := json.Unmarshal(e.Document, &value)
	return value, err == nil
}

// A storedProvider is the document of a provider's record.
type storedProvider struct {
	webid.Provider
	// Stamps has a random text for each audience that was added later, or whose issuer has changed. So a session does not come back
	// when the provider gets its earlier settings again.
	Stamps map[string]string `json:"stamps,omitempty"`
}

// stampsAfter returns the stamps for the provider's next settings.
func (s *storedProvider) stampsAfter(next *webid.Provider) map[string]string {
	stamps := map[string]string{}
	for _, audience := range append([]string{next.ClientID}, next.Audiences...) {
		if s.Issuer != next.Issuer || !s.Accepts(audience) {
			stamps[audience] = drawSuffix()
		} else if stamp := s.Stamps[audience]; stamp != "" {
			stamps[audience] = stamp
		}
	}
	delete(stamps, "")
	return stamps
}

// SetProvider creates a provider, or changes the one that is there.
func (r *Records) SetProvider(ctx context.Context, name string, change func(*webid.Provider)) (p webid.Provider, err error) {
	_, err = r.Update(ctx, Provider, name, func(e *Entry, exists bool) (err error) {
		old, _ := decode[storedProvider](e)
		p = old.Provider
		p.Audiences = slices.Clone(p.Audiences)
		change(&p)
		p.Name = name
		if err := p.Check(); err != nil {
			return err
		}
		next := storedProvider{Provider: p}
		if exists {
			next.Stamps = old.stampsAfter(&p)
		}
		e.Document, err = json.Marshal(next)
		return err
	})
	return p, err
}

// Providers returns all providers and their mappings.
func (r *Records) Providers(ctx context.Context) (providers []webid.Provider, mappings []Mapping, err error) {
	entries, err := r.Entries(ctx, Provider)
	if err != nil {
		return nil, nil, err
	}
	for i := range entries {
		p, _ := decode[storedProvider](&entries[i]) // one that can't be read is listed, so that it can be deleted
		p.Name = entries[i].Name
		providers = append(providers, p.Provider)
	}
	entries, err = r.Entries(ctx, mapping)
	for i := range entries {
		if m, ok := decode[Mapping](&entries[i]); ok {
			m.To = entries[i].Groups
			mappings = append(mappings, m)
		}
	}
	slices.SortFunc(mappings, func(a, b Mapping) int {
		return cmp.Or(cmp.Compare(a.Provider, b.Provider), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Group, b.Group))
	})
	return providers, mappings, err
}

// Map stores a mapping in the place of the one for the same identities. Without groups it deletes that one.
func (r *Records) Map(ctx context.Context, m Mapping) error {
	if (m.Subject == "") == (m.Group == "") {
		return errors.New("a mapping names either a subject or a group of the provider")
	}
	if len(m.To) == 0 {
		err := r.Remove(ctx, mapping, m.name())
		if errors.Is(err, ErrNoEntry) {
			return fmt.Errorf("%w mapping of %q at %s: oidc.list shows them", ErrNoEntry, m.Subject+m.Group, m.Provider)
		}
		return err
	}
	_, err := r.Update(ctx, mapping, m.name(), func(e *Entry, _ bool) (err error) {
		e.Groups = m.To
		e.Document, err = json.Marshal(Mapping{Provider: m.Provider, Subject: m.Subject, Group: m.Group})
		return err
	})
	return err
}

// Providers returns the providers that the ring knows, in the order of their names.
func (r *Ring) Providers() []webid.Provider {
	if all := r.view().all; all != nil {
		return all.web().providers
	}
	return nil
}

// webRecords are the providers and mappings of a directory.
type webRecords struct {
	providers []webid.Provider
	mappings  []Mapping
	stamps    map[string]map[string]string // by provider: see storedProvider
}

func (d *directory) readWeb() (w webRecords) {
	w.stamps = map[string]map[string]string{}
	for _, stored := range slices.Concat(withPrefix(&d.now, Provider.record("")), withPrefix(&d.now, mapping.record(""))) {
		record, found := d.lookup(stored.AccessKey)
		switch e := entryOf(&record); {
		case !found || record.Disabled:
		case e.Kind == Provider:
			if p, ok := decode[storedProvider](&e); ok {
				w.providers, w.stamps[p.Name] = append(w.providers, p.Provider), p.Stamps
			}
		case e.Kind == mapping:
			if m, ok := decode[Mapping](&e); ok {
				w.mappings = append(w.mappings, m)
			}
		}
	}
	slices.SortFunc(w.providers, func(a, b webid.Provider) int { return cmp.Compare(a.Name, b.Name) })
	return w
}

// A webTicket says who a web identity was when it showed its token.
type webTicket struct {
	Provider string           `json:"p"`
	Issuer   string           `json:"i"`
	Audience string           `json:"a"`
	Name     string           `json:"n"`
	Mappings map[string]int64 `json:"m"`            // that included it, with the second of their creation
	Stamp    *string          `json:"st,omitempty"` // of the audience; release 0.3.0 has none
	// Console says that the secret key stays in the console, which decides by itself what an administrator may do.
	Console bool `json:"c,omitempty"`
}

// maxWebNameBytes is what OpenID Connect allows for a subject.
const maxWebNameBytes = 255

// webName returns PROVIDER:NAME. No user's name has a colon. Slashes are escaped, so that a folder for ${aws:username} is never inside another one.
func webName(who *webid.Identity) string {
	name := []byte(who.Provider + ":")
	for _, c := range []byte(who.Name) {
		if c <= ' ' || c > '~' || strings.IndexByte(`/%*?"\,`, c) >= 0 {
			name = fmt.Appendf(name, "%%%02X", c)
		} else {
			name = append(name, c)
		}
	}
	return string(name)
}

// AssumeWeb returns a temporary key with the groups that the mappings give to a web identity. The errors are of package s3err.
func (r *Ring) AssumeWeb(who *webid.Identity, terms Terms) (Session, error) {
	return r.assumeWeb(who, terms, false)
}

func (r *Ring) assumeWeb(who *webid.Identity, terms Terms, console bool) (Session, error) {
	if len(who.Name) > maxWebNameBytes {
		return Session{}, s3err.AccessDenied.For("the name in the token has more than %d bytes", maxWebNameBytes)
	}
	now := r.view()
	t := &webTicket{Provider: who.Provider, Issuer: who.Issuer, Audience: who.Audience, Name: webName(who), Mappings: map[string]int64{}, Console: console}
	if now.all != nil {
		t.Stamp = new(now.all.web().stamps[who.Provider][who.Audience])
		for _, m := range now.all.web().mappings {
			if m.Provider == who.Provider && m.includes(who) {
				t.Mappings[m.name()] = now.all.record(mapping.record(m.name())).Created.Unix()
			}
		}
	}
	if len(t.Mappings) == 0 {
		return Session{}, s3err.AccessDenied.Because("No mapping of %s includes the subject %q or its groups %.500q. An administrator adds one with oidc.map in weed shell.",
			who.Provider, who.Subject, strings.Join(who.Groups, ","))
	}
	return r.issue(now, &ticket{Web: t}, terms)
}

// webIdentity returns the rights that the ticket's mappings give now, or nil if none of them is left.
func (d *directory) webIdentity(t *webTicket) *access.Identity {
	if !slices.ContainsFunc(d.web().providers, func(p webid.Provider) bool {
		return p.Name == t.Provider && p.Issuer == t.Issuer && p.Accepts(t.Audience)
	}) || t.Stamp != nil && *t.Stamp != d.web().stamps[t.Provider][t.Audience] {
		return nil
	}
	var needed []string
	for name, created := range t.Mappings {
		if record, found := d.lookup(mapping.record(name)); found && record.Created.Unix() == created {
			needed = append(needed, record.AccessKey)
		}
	}
	if needed == nil {
		return nil
	}
	who, _ := d.resolve(t.Name, d.traces.webID(t.Name), nil, needed) // nil if a group can't be read: it may deny something
	return who
}

// Providers returns the providers, or none while no master answers.
func (d *OnDemand) Providers() []webid.Provider {
	if !d.current() {
		return nil
	}
	return d.ring.Providers()
}

// LogIn is Ring.AssumeWeb for the console. The key keeps the right to administer, so its secret must never leave the console.
func (d *OnDemand) LogIn(who *webid.Identity, life time.Duration) (Session, error) {
	if !d.current() {
		return Session{}, errUnheard
	}
	return d.ring.assumeWeb(who, Terms{Life: life}, true)
}
