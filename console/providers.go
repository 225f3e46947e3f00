package console

import (
	"cmp"
	"strings"

	"weed/internal/http/httpx"
	"weed/internal/security/webid"
	"weed/s3/keyring"
)

func showProviders(v *visit) error {
	v.showAccountTabs("Single sign-on")
	records, err := v.records()
	if err != nil {
		return err
	}
	providers, mappings, err := records.Providers(v.asking)
	if err != nil {
		return err
	}
	var edited webid.Provider
	var rows [][]cell
	for _, p := range providers {
		rows = append(rows, []cell{{Text: p.Name}, {Text: p.Issuer}, listCell(p.Audiences), {Text: cmp.Or(p.ClientID, "no login")},
			{Buttons: []button{{Text: "Edit", Link: link("providers", "edit", p.Name)}, actionButton("Delete", "dropProvider", p.Name)}}})
		if p.Name == v.param("edit") {
			edited = p
		}
	}
	v.tabulate("provider", rows, "Name", "Issuer", "Audiences", "Console's client ID", "Manage")
	v.Table.Empty = "There are no providers here. With an OpenID Connect provider, people and pods get in without a lasting key."
	if len(providers) > 0 {
		t := plainTable("There are no mappings, so no identity gets in.", "Provider", "Subject", "Group at the provider", "Gets the groups", "Manage")
		for _, m := range mappings {
			t.Rows = append(t.Rows, []cell{{Text: m.Provider}, {Text: m.Subject}, {Text: m.Group}, listCell(m.To), {Buttons: []button{
				{Text: "Delete", Name: "unmap", Danger: true, Target: link("actions", "name", m.Provider, "-subject", m.Subject, "-group", m.Group)}}}})
		}
		v.Panels = []panel{{Title: "Mappings", Table: t}}
		all, err := records.Snapshot(v.asking)
		if err != nil {
			return err
		}
		fields := v.offer("map", "name", cmp.Or(edited.Name, providers[0].Name))
		fields[len(fields)-1].Checks = choices(all.Entries(keyring.Group), nil)
	}
	v.Panels = append(v.Panels, v.refill(panel{Name: "provider", Title: "Create or change a provider", Button: "Save",
		Help: "For a login to the console, register the redirect URL " + v.callbackURL() + " at the provider.", Fields: []field{
			{Name: "name", Label: "Name", Value: edited.Name, Hint: "corp", Required: true},
			{Name: "issuer", Label: "Issuer", Value: edited.Issuer, Hint: "https://login.example.com", Required: true},
			{Name: "audiences", Label: "Audiences of tokens that get temporary keys", Value: strings.Join(edited.Audiences, ",")},
			{Name: "client", Label: "The console's client ID", Value: edited.ClientID},
			{Name: "secret", Label: "Its client secret. An empty field keeps it, unless the issuer or the client ID changes"},
			{Name: "scopes", Label: "Scopes besides openid", Value: strings.Join(edited.Scopes, ","), Hint: "email,groups"},
			{Name: "nameClaim", Label: "Claim with the name", Value: edited.NameClaim, Hint: "sub"},
			{Name: "groupsClaim", Label: "Claim with the groups", Value: edited.GroupsClaim, Hint: "groups"},
			{Name: "ca", Label: "Private authority of the issuer's certificate, in PEM", Value: edited.CA, Lines: 3}}}))
	return nil
}

func saveProvider(v *visit) error {
	records, err := v.records()
	if err != nil {
		return err
	}
	text := func(name string) string { return strings.TrimSpace(v.param(name)) }
	list := func(name string) []string {
		return strings.FieldsFunc(v.param(name), func(r rune) bool { return r == ',' || r == ' ' })
	}
	ca := text("ca")
	if ca != "" {
		if ca, err = webid.Certificates([]byte(ca)); err != nil {
			return badInput("The authority must be a certificate in PEM.")
		}
	}
	_, err = records.SetProvider(v.asking, text("name"), func(p *webid.Provider) {
		if p.Issuer != text("issuer") { // the old secret must not go to another server, and the old keys must not speak for it
			p.ClientSecret, p.Keys = "", nil
		}
		if p.ClientID != text("client") || text("secret") != "" {
			p.ClientSecret = ""
		}
		p.Issuer, p.Audiences, p.ClientID, p.ClientSecret = text("issuer"), list("audiences"), text("client"), cmp.Or(p.ClientSecret, text("secret"))
		p.Scopes, p.NameClaim, p.GroupsClaim, p.CA = list("scopes"), text("nameClaim"), text("groupsClaim"), ca
	})
	if err != nil {
		return notSaved("The provider was not saved", err)
	}
	httpx.Concerns(v.http, "provider "+text("name")+" with the issuer "+text("issuer"))
	return v.done(link("providers"), notice{Text: "The provider was saved. Its identities get in when a mapping gives them groups."})
}
