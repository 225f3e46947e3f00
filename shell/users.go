package shell

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"weed/internal/security/auth"
	"weed/s3/access"
	"weed/s3/keyring"
)

const actionsHelp = "An action is Read, Write, List, Tagging or Admin for a directory of the filer (Read:/docs), for a\n" +
	"bucket (Read:photos) or for all buckets (Read). Admin alone is everything. Blobs and ReadBlobs get\n" +
	"tokens for blobs, and Monitor sees status and metrics. A flag that is left out changes nothing."

var userCommands = []Spec{
	{
		Name: "user.set", Args: "name", Short: "Create a user, or change what it may do.",
		Long:    actionsHelp + "\nThe user anonymous stands for clients without a key.",
		Example: "user.set -actions=Admin:/home/app,Read:photos -groups=readers app", Complete: completeEntries(keyring.User),
		New: func() Command { return &entrySet{entry: entry{kind: keyring.User}} },
	},
	{
		Name: "user.key", Args: "name", Short: "Create a key with the rights of a user, and show it.",
		Long:    "It works at filers, S3 gateways and masters within a second. The s3.key commands list and delete keys.",
		Example: "user.key app", Complete: completeEntries(keyring.User),
		New: func() Command { return &userKey{entry: entry{kind: keyring.User}} },
	},
	{
		Name: "user.import", Args: "file", Short: "Create users with their keys, from SeaweedFS's -s3.config or MinIO's export.",
		Long: "MinIO's export is the zip of \"mc admin cluster iam export\". A later import of a newer zip takes over its changes\n" +
			"and removals. No import gives back a right that was taken away here, unless you add -overwrite.",
		Example: "user.import identities.json", New: func() Command { return new(userImport) },
	},
	{
		Name: "user.disable", Args: "name", Short: "Have all keys of a user refused, and end its temporary keys.",
		Example: "user.disable app", Complete: completeEntries(keyring.User),
		New: func() Command { return &userDisable{entry: entry{kind: keyring.User}} },
	},
	listSpec(keyring.User, "List the users, and what they may do."),
	deleteSpec(keyring.User, "Delete a user and its keys.", "app"),
	{
		Name: "group.set", Args: "name", Short: "Create a group of users, or change what they may do.", Long: actionsHelp,
		Example: "group.set -actions=Read:/docs,List:/docs readers", Complete: completeEntries(keyring.Group),
		New: func() Command { return &entrySet{entry: entry{kind: keyring.Group}} },
	},
	listSpec(keyring.Group, "List the groups, and what their users may do."),
	deleteSpec(keyring.Group, "Delete a group that has no users.", "readers"),
	{
		Name: "policy.set", Args: "name", Short: "Store a policy for buckets, to attach to users and groups.",
		Long:    "The policy is a JSON document in IAM's format: statements with Effect, Action, Resource and Condition.",
		Example: "policy.set -file=keep.json keep", Complete: completeEntries(keyring.Policy),
		New: func() Command { return &policySet{entry: entry{kind: keyring.Policy}} },
	},
	listSpec(keyring.Policy, "List the policies of users and groups."),
	deleteSpec(keyring.Policy, "Delete a policy that no user and no group has.", "keep"),
	{
		Name: "secret.reseal", Short: "Seal all keys and users with the first secret of the file.",
		Long:    "Do this before the line of an old secret is removed.",
		Example: "secret.reseal", New: func() Command { return new(secretReseal) },
	},
}

func listSpec(kind keyring.Kind, short string) Spec {
	name := string(kind) + ".list"
	return Spec{Name: name, Short: short, Example: name, New: func() Command { return &entryList{kind: kind} }}
}

func deleteSpec(kind keyring.Kind, short, example string) Spec {
	name := string(kind) + ".delete"
	return Spec{Name: name, Args: "name", Short: short, Example: name + " " + example, Complete: completeEntries(kind),
		New: func() Command { return &entryDelete{entry: entry{kind: kind}} }}
}

func completeEntries(kind keyring.Kind) Source {
	return func(ctx context.Context, e *Env) (names []string, err error) {
		entries, err := (&keyring.Records{Masters: e.Client}).Entries(ctx, kind)
		for _, entry := range entries {
			names = append(names, entry.Name)
		}
		return names, err
	}
}

// entry is a part of commands about one user, group or policy.
type entry struct {
	output
	kind keyring.Kind
	name string
}

func (c *entry) Check(args []string) (err error) {
	if c.name, err = oneArg(args, "the name of a "+strings.Replace(string(c.kind), "oidc", "provider", 1)+" is"); err != nil {
		return err
	}
	if err := c.kind.CheckName(c.name); err != nil {
		return usageErrorf("%v", err)
	}
	return nil
}

// set changes the entry, and shows it.
func (c *entry) set(ctx context.Context, e *Env, change func(*keyring.Entry)) error {
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	now, err := records.Set(ctx, c.kind, c.name, change)
	if err != nil {
		return err
	}
	return c.print(e, now, func(w io.Writer) { writeEntries(w, c.kind, now) })
}

func writeEntries(w io.Writer, kind keyring.Kind, entries ...keyring.Entry) {
	titles := map[keyring.Kind][]string{keyring.User: {"USER", "ACTIONS", "POLICIES", "GROUPS"}, keyring.Group: {"GROUP", "ACTIONS", "POLICIES"},
		keyring.Policy: {"POLICY", "DOCUMENT"}}[kind]
	t := newTable(titles...)
	for _, e := range entries {
		cells := []any{e.Name, strings.Join(e.Actions, ","), strings.Join(e.Policies, ","), strings.Join(e.Groups, ",")}
		if e.ID != "" && e.ID != e.Name {
			cells[0] = fmt.Sprintf("%s (id %s)", e.Name, e.ID)
		}
		if e.Disabled {
			cells[0] = fmt.Sprint(cells[0], " (disabled)")
		}
		if kind == keyring.Policy {
			cells[1] = string(e.Document)
			if more := slices.Concat(e.Actions, e.Policies); len(more) > 0 {
				cells[0] = fmt.Sprintf("%s (with %s)", e.Name, strings.Join(more, ","))
			}
		}
		t.add(cells[:len(titles)]...)
	}
	t.write(w)
}

type entrySet struct {
	entry
	actions, policies, groups []string // nil: it stays
}

func (c *entrySet) Flags(f *Flags) {
	c.output.Flags(f)
	f.List(&c.actions, "actions", "What it may do, with commas between the actions.", nil)
	f.List(&c.policies, "policies", "Its policies.", completeEntries(keyring.Policy))
	if c.kind == keyring.User {
		f.List(&c.groups, "groups", "Its groups.", completeEntries(keyring.Group))
	}
}

func (c *entrySet) Check(args []string) error {
	if _, err := access.NewIdentity("", c.actions); err != nil {
		return usageErrorf("-actions: %v", err)
	}
	return c.entry.Check(args)
}

func (c *entrySet) Run(ctx context.Context, e *Env) error {
	err := c.set(ctx, e, func(now *keyring.Entry) {
		for field, given := range map[*[]string][]string{&now.Actions: c.actions, &now.Policies: c.policies, &now.Groups: c.groups} {
			if given != nil {
				*field = given
			}
		}
	})
	if err == nil {
		e.noteMissingBuckets(ctx, c.actions)
	}
	return err
}

type policySet struct {
	entry
	file string
}

func (c *policySet) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.file, "file", "file", "The document, on this machine.", nil)
}

func (c *policySet) Check(args []string) error {
	if c.file == "" {
		return usageErrorf("-file is needed")
	}
	return c.entry.Check(args)
}

func (c *policySet) Run(ctx context.Context, e *Env) error {
	text, err := readSmallFile(c.file)
	if err != nil {
		return err
	}
	return c.set(ctx, e, func(now *keyring.Entry) { now.Document = text })
}

// readSmallFile reads a file whose content goes into a record. The record refuses one that is cut off.
func readSmallFile(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = file.Close() }()
	return io.ReadAll(io.LimitReader(file, 4*access.MaxPolicyBytes))
}

type entryList struct {
	noArgs
	output
	kind keyring.Kind
}

func (c *entryList) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(c.kind == keyring.Policy) // whose documents are sealed
	if err != nil {
		return err
	}
	entries, err := records.Entries(ctx, c.kind)
	if err != nil {
		return err
	}
	return c.print(e, entries, func(w io.Writer) { writeEntries(w, c.kind, entries...) })
}

type entryDelete struct {
	entry
	consent
}

func (c *entryDelete) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
}

func (c *entryDelete) Run(ctx context.Context, e *Env) error {
	plan := fmt.Sprintf("This deletes the %s %s", c.kind, c.name)
	if c.kind == keyring.User {
		plan += " and its keys"
	} else if c.kind == keyring.Provider {
		plan = fmt.Sprintf("This deletes the provider %s and its mappings, and ends its sessions", c.name)
	}
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	records, _ := e.s3Keys(false) // which has no error
	if err := records.Remove(ctx, c.kind, c.name); err != nil {
		return err
	}
	r := deleteReport{Deleted: c.name}
	if c.kind == keyring.User && c.name != access.Anonymous { // after the deletion, so that a gateway that is down can't delay it
		var err error
		if r.Buckets, err = e.bucketsNaming(ctx, c.name); err != nil {
			r.Unchecked = explain(err).Error()
		}
	}
	return c.print(e, r, r.write)
}

// deleteReport is what the deletion of an entry prints.
type deleteReport struct {
	Deleted   string   `json:"deleted"`
	Buckets   []string `json:"buckets,omitempty"`   // whose policies name the user
	Unchecked string   `json:"unchecked,omitempty"` // why there may be more
}

func (r *deleteReport) write(w io.Writer) {
	fmt.Fprintf(w, "%s is deleted.\n", r.Deleted)
	if len(r.Buckets) > 0 {
		fmt.Fprintf(w, "The policies of these buckets still name %s, and would apply to a new user with that name: %s\n", r.Deleted, strings.Join(r.Buckets, " "))
	}
	if r.Unchecked != "" {
		fmt.Fprintf(w, "Warning: not all buckets were checked for policies that name %s: %s.\n", r.Deleted, r.Unchecked)
	}
}

type userKey struct {
	entry
	chosenKey
	hashed bool
}

func (c *userKey) Flags(f *Flags) {
	c.output.Flags(f)
	c.chosenKey.Flags(f)
	f.Switch(&c.hashed, "hashed", "Keep only a hash of its secret. Such a key is not for S3, and is never shown again.")
}

func (c *userKey) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	key := c.complete(c.name, nil)
	kept := key
	if c.hashed {
		kept.Hash = auth.Hash(key.Secret)
	}
	if err := records.Add(ctx, kept); err != nil {
		return err
	}
	return c.printKey(e, &key)
}

type userDisable struct {
	entry
	undo bool
}

func (c *userDisable) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.undo, "undo", "Enable it again. Its temporary keys stay invalid.")
}

func (c *userDisable) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	now, err := records.DisableUser(ctx, c.name, !c.undo)
	if err != nil {
		return err
	}
	return c.print(e, now, func(w io.Writer) { writeEntries(w, c.kind, now) })
}

type secretReseal struct {
	noArgs
	output
}

func (c *secretReseal) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	// This comes first: it fails if the server does not have the new secret yet.
	versions, err := e.resealEncryptionKeys(ctx, records.Secret)
	if err != nil {
		return fmt.Errorf("the encryption keys: %w", err)
	}
	changed, err := records.Reseal(ctx)
	if err != nil {
		return err
	}
	changed += versions
	return c.print(e, map[string]int{"resealed": changed}, func(w io.Writer) {
		fmt.Fprintf(w, "All keys and users are sealed with the first secret. Records that were changed: %d.\n", changed)
	})
}
