package shell

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"weed/s3/access"
	"weed/s3/keyring"
	"weed/s3/request"
)

var s3KeyCommands = []Spec{
	{
		Name: "s3.key.create", Args: "name", Short: "Make an access key for S3 clients, and show it.",
		Long: "All gateways take it within a second. Without -bucket, -readOnly and -actions, the key may do everything.\n" +
			"An action is Admin, Read, Write, List or Tagging, alone or for one\n" +
			"bucket, as in Read:photos, or for some of its keys, as in Write:photos/in/*.",
		Example: "s3.key.create app -bucket=photos",
		New:     func() Command { return new(s3KeyCreate) },
	},
	{
		Name: "s3.key.list", Short: "List the access keys of S3 clients, and what they may do.",
		Example: "s3.key.list",
		New:     func() Command { return new(s3KeyList) },
	},
	{
		Name: "s3.key.disable", Args: "accessKey", Short: "Have an access key refused until it is enabled again.",
		Example: "s3.key.disable WEEDQ3KXGZ4LDM2ABCDE", Complete: completeS3Keys,
		New: func() Command { return new(s3KeyDisable) },
	},
	{
		Name: "s3.key.delete", Args: "accessKey", Short: "Delete an access key of S3 clients.",
		Example: "s3.key.delete WEEDQ3KXGZ4LDM2ABCDE", Complete: completeS3Keys,
		New: func() Command { return new(s3KeyDelete) },
	},
}

// s3Key is an access key as the commands print it.
type s3Key struct {
	AccessKey     string          `json:"accessKey"`
	SecretKey     string          `json:"secretKey,omitempty"`
	Name          string          `json:"name"` // of who has it
	Actions       []string        `json:"actions"`
	CreatedSecond int64           `json:"createdSecond"`
	ExpiresSecond int64           `json:"expiresSecond,omitempty"`
	Disabled      bool            `json:"disabled"`
	Parent        string          `json:"parent,omitempty"` // the key that has created it
	Hashed        bool            `json:"hashed,omitempty"`
	Narrowed      bool            `json:"narrowed,omitempty"`
	Policy        json.RawMessage `json:"policy,omitempty"` // that narrows it; only with the cluster's secret
	Error         string          `json:"error,omitempty"`  // why gateways with the shell's secret refuse it
}

func reportOf(k *keyring.Key) s3Key {
	return s3Key{AccessKey: k.AccessKey, SecretKey: k.Secret, Name: k.Identity, Actions: k.Actions, CreatedSecond: k.Created.Unix(), Disabled: k.Disabled,
		Hashed: k.Hash != nil, ExpiresSecond: max(k.Expires.Unix(), 0), Narrowed: k.Narrowed, Policy: k.Policy, Parent: k.Parent}
}

// errNoClusterSecret is what a command says that can't do without the secret.
var errNoClusterSecret = errors.New("this needs the secret of the cluster: name its file with -secretFile. \"weed server\" keeps it in the file " +
	"cluster.secret, on each of its -disks or in its -dir. For several machines \"weed secret\" makes one. Without a secret, put the key of an administrator " +
	"into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for the commands about buckets: a gateway keeps its first key in s3.credentials of its -dir")

// s3Keys returns the records of keys, which the secret of the cluster opens. Without it they can still be listed.
func (e *Env) s3Keys(needSecret bool) (keyring.Records, error) {
	records := keyring.Records{Masters: e.Client}
	var err error
	if e.shell.secret != nil {
		records.Secret, err = e.shell.secret()
	}
	switch {
	case !needSecret:
		err = nil
	case err == nil && records.Secret == nil:
		err = errNoClusterSecret
	}
	return records, err
}

type s3KeyCreate struct {
	output
	chosenKey
	name, list string
	buckets    []string
	readOnly   bool
	actions    []string
}

func (c *s3KeyCreate) Flags(f *Flags) {
	c.output.Flags(f)
	c.chosenKey.Flags(f)
	f.List(&c.buckets, "bucket", "The key may read, write and list only this bucket, or these buckets.", completeBuckets)
	f.Switch(&c.readOnly, "readOnly", "The key may only read and list.")
	c.list = noActions // not an empty list: a script whose variable is unset would get a key for everything
	f.String(&c.list, "actions", "list", "What the key may do, with commas between the actions; by default Admin, which is everything.", nil)
}

func (c *s3KeyCreate) Check(args []string) (err error) {
	if c.name, err = oneArg(args, "the name of who gets the key is"); err != nil {
		return err
	}
	for _, bucket := range c.buckets {
		if request.CheckBucketName(bucket) != nil && !isBucketPattern(bucket) {
			return usageErrorf("-bucket=%.80q is not the name of a bucket, which has 3 to 63 lower-case letters, digits, hyphens and dots. "+
				"A pattern such as logs-* works, too. For all buckets, a prefix or a directory, use -actions", bucket)
		}
	}
	flag := "-actions"
	switch limited := c.buckets != nil || c.readOnly; {
	case limited && c.list != noActions:
		return usageErrorf("-actions does not go together with -bucket or -readOnly")
	case c.buckets != nil && len(c.buckets) == 0:
		return usageErrorf("-bucket is empty: name a bucket")
	case limited:
		flag, c.actions = "-bucket", actionsFor(c.buckets, c.readOnly)
	case c.list == noActions:
		c.actions = []string{"Admin"}
	default:
		c.actions = strings.Split(c.list, ",")
	}
	if _, err := access.NewIdentity(c.name, c.actions); err != nil {
		return usageErrorf("%s: %v", flag, err)
	}
	return nil
}

// isBucketPattern reports whether a text is a part of a name with stars. In an action, "/" would mean the filer's files, and "*" all buckets.
func isBucketPattern(text string) bool {
	fixed := strings.ReplaceAll(text, "*", "")
	return fixed != text && fixed != "" && strings.Trim(fixed, "abcdefghijklmnopqrstuvwxyz0123456789.-") == ""
}

// noActions is the value of -actions when the flag is not given. No command line can hold it.
const noActions = "\x00"

// actionsFor returns the actions of a key for some buckets, or for all buckets if there are none.
func actionsFor(buckets []string, readOnly bool) (actions []string) {
	kinds := []string{"Read", "Write", "List"}
	if readOnly {
		kinds = []string{"Read", "List"}
	}
	if buckets == nil {
		return kinds
	}
	for _, bucket := range buckets {
		for _, kind := range kinds {
			actions = append(actions, kind+":"+bucket)
		}
	}
	return actions
}

func (c *s3KeyCreate) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(true)
	if err != nil {
		return err
	}
	users, err := completeEntries(keyring.User)(ctx, e)
	if err != nil {
		return err
	}
	if slices.Contains(users, c.name) { // by default this key would have more rights than its user
		return fmt.Errorf("%[1]s is a user: user.key %[1]s makes a key with its rights", c.name)
	}
	key := c.complete(c.name, c.actions)
	if c.key.AccessKey+c.key.Secret == "" {
		key, err = records.Create(ctx, c.name, c.actions)
	} else {
		err = records.Add(ctx, key)
	}
	if err != nil {
		return err
	}
	e.noteMissingBuckets(ctx, c.actions)
	return c.printKey(e, &key)
}

// printKey shows a key that was just made.
func (o *output) printKey(e *Env, key *keyring.Key) error {
	return o.print(e, reportOf(key), func(w io.Writer) {
		fmt.Fprintf(w, "export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s\n", forSh(key.AccessKey), forSh(key.Secret))
	})
}

type s3KeyList struct {
	noArgs
	output
	secrets, withoutParent bool
}

func (c *s3KeyList) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.secrets, "secrets", "Show the secret keys, too.")
	f.Switch(&c.withoutParent, "withoutParent", "Only the keys of administrators that belong to no user and name no parent. No other revocation ends them.")
}

func (c *s3KeyList) Run(ctx context.Context, e *Env) error {
	records, err := e.s3Keys(c.secrets)
	if err != nil {
		return err
	}
	keys, err := records.List(ctx)
	if err != nil {
		return err
	}
	if c.withoutParent {
		keys = slices.DeleteFunc(keys, func(k keyring.Key) bool { return !lacksParent(&k) })
	}
	reports := make([]s3Key, len(keys))
	for i := range keys {
		reports[i] = reportOf(&keys[i])
		if !c.secrets {
			reports[i].SecretKey = ""
		}
		if records.Secret != nil && keys[i].Err != nil {
			reports[i].Error = keys[i].Err.Error()
		}
	}
	return c.print(e, reports, func(w io.Writer) { writeS3Keys(w, reports, c.secrets) })
}

// lacksParent reports whether a key may be a service account of another key, from a time or a store that records no parents.
func lacksParent(k *keyring.Key) bool { return k.Parent == "" && slices.Contains(k.Actions, "Admin") }

// noteSurvivors names the keys that may have been created with a revoked key, and that still work. keys were listed before the revocation.
func noteSurvivors(e *Env, keys []keyring.Key, accessKey string) {
	i := slices.IndexFunc(keys, func(k keyring.Key) bool { return k.AccessKey == accessKey })
	if i < 0 || !slices.Contains(keys[i].Actions, "Admin") {
		return
	}
	var names []string
	for j := range keys {
		if k := &keys[j]; j != i && lacksParent(k) && !k.Disabled && k.Identity == keys[i].Identity && !k.Created.Before(keys[i].Created) {
			names = append(names, k.AccessKey)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(e.Err, "Note: these later keys of %s name no parent, and still work: %s\n", keys[i].Identity, strings.Join(names, " "))
	}
}

func writeS3Keys(w io.Writer, keys []s3Key, secrets bool) {
	titles := []string{"ACCESS KEY", "NAME", "ACTIONS", "CREATED", "STATE"}
	if secrets {
		titles = append(titles, "SECRET KEY")
	}
	t := newTable(titles...)
	for _, k := range keys {
		state := "enabled"
		if k.Disabled {
			state = "disabled"
		}
		if k.ExpiresSecond != 0 {
			state += " until " + time.Unix(k.ExpiresSecond, 0).UTC().Format(time.DateTime)
		}
		if k.Hashed {
			state += ", hashed"
		}
		if k.Narrowed {
			state += ", narrowed by a policy"
		}
		if k.Parent != "" {
			state += ", ends with " + k.Parent
		}
		if k.Error != "" {
			state = "refused: " + k.Error
		}
		cells := []any{k.AccessKey, k.Name, cmp.Or(strings.Join(k.Actions, ","), "those of the user"), time.Unix(k.CreatedSecond, 0).UTC().Format(time.DateOnly), state}
		if secrets {
			cells = append(cells, k.SecretKey)
		}
		t.add(cells...)
	}
	t.write(w)
}

type s3KeyDisable struct {
	output
	key  string
	undo bool
}

func (c *s3KeyDisable) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.undo, "undo", "Enable it again.")
}

func (c *s3KeyDisable) Check(args []string) (err error) {
	c.key, err = oneArg(args, "an access key is")
	return err
}

func (c *s3KeyDisable) Run(ctx context.Context, e *Env) error {
	records, _ := e.s3Keys(false) // which has no error
	keys, err := records.List(ctx)
	if err != nil {
		return err
	}
	if err := records.Disable(ctx, c.key, !c.undo); err != nil {
		return err
	}
	if !c.undo {
		noteSurvivors(e, keys, c.key)
	}
	return c.print(e, map[string]any{"accessKey": c.key, "disabled": !c.undo}, func(w io.Writer) {
		if c.undo {
			fmt.Fprintf(w, "%s is enabled.\n", c.key)
			return
		}
		fmt.Fprintf(w, "%s is disabled. Gateways refuse it from the next second on.\n", c.key)
	})
}

type s3KeyDelete struct {
	output
	consent
	key string
}

func (c *s3KeyDelete) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
}

func (c *s3KeyDelete) Check(args []string) (err error) {
	c.key, err = oneArg(args, "an access key is")
	return err
}

func (c *s3KeyDelete) Run(ctx context.Context, e *Env) error {
	records, _ := e.s3Keys(false) // which has no error
	keys, err := records.List(ctx)
	if err != nil {
		return err
	}
	plan, children := "", []string{}
	for _, k := range keys {
		if k.Parent == c.key {
			children = append(children, k.AccessKey)
		}
		if k.AccessKey == c.key {
			plan = fmt.Sprintf("This deletes the key %s of %s, and clients that use it are refused", c.key, k.Identity)
		}
	}
	if plan == "" {
		return fmt.Errorf("%w: %s", keyring.ErrNoKey, c.key)
	}
	if len(children) > 0 {
		plan += ". It also deletes the keys that were created with it: " + someOf(children)
	}
	if err := c.obtain(ctx, e, plan); err != nil {
		return err
	}
	if err := records.Delete(ctx, c.key); err != nil {
		return err
	}
	noteSurvivors(e, keys, c.key)
	return c.print(e, map[string]string{"deleted": c.key}, func(w io.Writer) { fmt.Fprintf(w, "%s is deleted.\n", c.key) })
}

func completeS3Keys(ctx context.Context, e *Env) (names []string, err error) {
	records := keyring.Records{Masters: e.Client}
	keys, err := records.List(ctx)
	for _, k := range keys {
		names = append(names, k.AccessKey)
	}
	return names, err
}
