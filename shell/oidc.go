package shell

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"weed/internal/security/webid"
	"weed/internal/text/plaintext"
	"weed/s3/keyring"
)

var oidcCommands = []Spec{
	{
		Name: "oidc.set", Args: "name", Short: "Trust an OpenID Connect provider or a Kubernetes cluster, or change its settings.",
		Long: "Its identities get no rights until oidc.map gives them groups. With -clientID the console offers a login.\n" +
			"A flag that is left out changes nothing, and an empty flag removes its setting.",
		Example: "oidc.set -issuer=https://login.example.com -audiences=weed corp", Complete: completeEntries(keyring.Provider),
		New: func() Command { return &oidcSet{entry: entry{kind: keyring.Provider}} },
	},
	{
		Name: "oidc.map", Args: "provider", Short: "Give groups to a subject or a group of a provider.",
		Long:    "An identity gets the groups of all mappings that include it.",
		Example: "oidc.map -group=engineering -to=readers corp", Complete: completeEntries(keyring.Provider),
		New: func() Command { return &oidcMap{entry: entry{kind: keyring.Provider}} },
	},
	{
		Name: "oidc.unmap", Args: "provider", Short: "Delete a mapping. Running sessions lose its groups.",
		Example: "oidc.unmap -group=engineering corp", Complete: completeEntries(keyring.Provider),
		New: func() Command { return &oidcMap{entry: entry{kind: keyring.Provider}, deletes: true} },
	},
	{Name: "oidc.list", Short: "List the providers and their mappings.", Example: "oidc.list", New: func() Command { return new(oidcList) }},
	deleteSpec(keyring.Provider, "Delete a provider and its mappings, and end its sessions.", "corp"),
}

// unchanged is the value of a text flag that was left out. No command line can hold it.
const unchanged = "\x00"

type oidcSet struct {
	entry
	issuer, clientID, nameClaim, groupsClaim string
	secretFile, caFile, keysFile             string
	audiences, scopes                        []string // nil: it stays
}

func (c *oidcSet) Flags(f *Flags) {
	c.output.Flags(f)
	text := func(to *string, name, value, usage string) {
		*to = unchanged
		f.String(to, name, value, usage, nil)
	}
	text(&c.issuer, "issuer", "URL", "The issuer, exactly as in the claim iss of its tokens.")
	f.List(&c.audiences, "audiences", "A token must have one of these audiences to get a temporary key.", nil)
	text(&c.clientID, "clientID", "id", "The console's client ID at the provider.")
	text(&c.secretFile, "clientSecretFile", "file", "The console's client secret. A public client has none.")
	f.List(&c.scopes, "scopes", "What the console asks for besides openid, such as email,groups.", nil)
	text(&c.nameClaim, "nameClaim", "claim", "The claim that names an identity; by default sub. Users must not be able to choose its value.")
	text(&c.groupsClaim, "groupsClaim", "claim", "The claim with an identity's groups; by default groups. A dot leads into an object.")
	text(&c.caFile, "ca", "file", "The authority of the issuer's certificate, in PEM, if it is a private one.")
	text(&c.keysFile, "keys", "file", "The issuer's JSON Web Key Set, if the gateways can't ask the issuer.")
}

// readFlagFile returns the content of the file that a flag names, or the flag itself if it names none.
func readFlagFile(name string) (string, error) {
	if name == unchanged || name == "" {
		return name, nil
	}
	content, err := readSmallFile(name)
	text := strings.TrimSpace(string(plaintext.Decode(content)))
	if err == nil && text == "" {
		err = fmt.Errorf("%s is empty", name)
	}
	return text, err
}

func (c *oidcSet) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(true)
	secret, secretErr := readFlagFile(c.secretFile)
	keys, keysErr := readFlagFile(c.keysFile)
	ca, caErr := readFlagFile(c.caFile)
	if err = cmp.Or(err, secretErr, keysErr, caErr); err != nil {
		return err
	}
	if ca != unchanged && ca != "" {
		if ca, err = webid.Certificates([]byte(ca)); err != nil {
			return fmt.Errorf("-ca: %w", err)
		}
	}
	p, err := records.SetProvider(ctx, c.name, func(p *webid.Provider) {
		for field, given := range map[*string]string{&p.Issuer: c.issuer, &p.ClientID: c.clientID, &p.ClientSecret: secret, &p.NameClaim: c.nameClaim,
			&p.GroupsClaim: c.groupsClaim, &p.CA: ca} {
			if given != unchanged {
				*field = given
			}
		}
		for field, given := range map[*[]string][]string{&p.Audiences: c.audiences, &p.Scopes: c.scopes} {
			if given != nil {
				*field = given
			}
		}
		if keys == "" {
			p.Keys = nil
		} else if keys != unchanged {
			p.Keys = []byte(keys)
		}
	})
	if err != nil {
		return err
	}
	p.ClientSecret = ""
	return c.print(e, p, func(w io.Writer) { writeProviders(w, p) })
}

func writeProviders(w io.Writer, providers ...webid.Provider) {
	t := newTable("PROVIDER", "ISSUER", "AUDIENCES", "CLIENT ID")
	for _, p := range providers {
		t.add(p.Name, cmp.Or(p.Issuer, "sealed with another secret"), strings.Join(p.Audiences, ","), p.ClientID)
	}
	t.write(w)
}

func writeMappings(w io.Writer, mappings ...keyring.Mapping) {
	t := newTable("PROVIDER", "SUBJECT", "GROUP", "GETS THE GROUPS")
	for _, m := range mappings {
		t.add(m.Provider, m.Subject, m.Group, cmp.Or(strings.Join(m.To, ","), "none"))
	}
	t.write(w)
}

type oidcMap struct {
	entry
	deletes bool
	mapping keyring.Mapping
}

func (c *oidcMap) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.mapping.Subject, "subject", "sub", "The claim sub of an identity. A star at its end stands for any text.", nil)
	f.String(&c.mapping.Group, "group", "name", "A group, as the provider names it.", nil)
	if !c.deletes {
		f.List(&c.mapping.To, "to", "The groups of this cluster that they get.", completeEntries(keyring.Group))
	}
}

func (c *oidcMap) Check(args []string) error {
	switch {
	case (c.mapping.Subject == "") == (c.mapping.Group == ""):
		return usageErrorf("either -subject or -group is needed")
	case !c.deletes && len(c.mapping.To) == 0:
		return usageErrorf("-to is needed: group.set creates a group, and oidc.unmap deletes a mapping")
	}
	return c.entry.Check(args)
}

func (c *oidcMap) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	c.mapping.Provider = c.name
	if err := records.Map(ctx, c.mapping); err != nil {
		return err
	}
	return c.print(e, c.mapping, func(w io.Writer) { writeMappings(w, c.mapping) })
}

type oidcList struct {
	noArgs
	output
}

func (c *oidcList) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	providers, mappings, err := records.Providers(ctx)
	if err != nil {
		return err
	}
	for i := range providers {
		providers[i].ClientSecret = ""
	}
	report := struct {
		Providers []webid.Provider  `json:"providers"`
		Mappings  []keyring.Mapping `json:"mappings"`
	}{append([]webid.Provider{}, providers...), append([]keyring.Mapping{}, mappings...)}
	return c.print(e, report, func(w io.Writer) {
		writeProviders(w, providers...)
		fmt.Fprintln(w)
		writeMappings(w, mappings...)
	})
}
