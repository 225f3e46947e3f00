package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"

	"weed/internal/minio"
	"weed/internal/ops/seaweed"
	"weed/s3/keyring"
)

// maxIdentitiesBytes bounds the file. The masters have no room for more.
const maxIdentitiesBytes = 32 << 20

type userImport struct {
	output
	file, source string
	minio        minio.Options
}

func (c *userImport) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.minio.DryRun, "dryRun", "For MinIO's zip: report what would come, and change nothing.")
	f.Switch(&c.minio.RootServiceAccounts, "rootServiceAccounts", "For MinIO's zip: also import the service accounts of the root user, as keys of an administrator.")
	f.String(&c.source, "source", "name", "For MinIO's zip: a name for that MinIO, if you import from several.", nil)
}

func (c *userImport) Check(args []string) (err error) {
	if err := minio.CheckSource(c.source); err != nil && c.source != "" {
		return usageErrorf("-source: %v", err)
	}
	c.file, err = oneArg(args, "a file is")
	return err
}

func (c *userImport) Run(ctx context.Context, e *Env) error {
	file, err := os.Open(c.file)
	if err != nil {
		return err
	}
	text, err := io.ReadAll(io.LimitReader(file, maxIdentitiesBytes))
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	if minio.IsExport(text) {
		return c.importMinIO(ctx, e, text)
	}
	if c.minio != (minio.Options{}) || c.source != "" {
		return errors.New("-dryRun, -rootServiceAccounts and -source are for the zip of mc admin cluster iam export, and this file is no zip")
	}
	users, err := importUsers(ctx, e, map[string][]byte{c.file: text})
	return errors.Join(err, c.print(e, map[string]int{"users": users}, func(w io.Writer) { fmt.Fprintf(w, "%s imported.\n", count(users, "user")) }))
}

// importUsers makes users of SeaweedFS's identities. One with a group or a policy that can't come over stays out: that may deny it
// something. The error names them.
func importUsers(ctx context.Context, e *Env, files map[string][]byte) (users int, err error) {
	records, err := e.s3Keys(true)
	if err != nil {
		return 0, err
	}
	iam, err := seaweed.ReadIAM(files)
	kept := map[keyring.Kind][]string{} // names whose stored entry could not be replaced, and so gives other rights than the file
	set := func(entry keyring.Entry) bool {
		existed := false
		_, failed := records.Update(ctx, entry.Kind, entry.Name, func(now *keyring.Entry, exists bool) error {
			*now, existed = entry, exists
			for kind, names := range map[keyring.Kind][]string{keyring.Policy: entry.Policies, keyring.Group: entry.Groups} {
				if i := slices.IndexFunc(names, func(name string) bool { return slices.Contains(kept[kind], name) }); i >= 0 {
					return fmt.Errorf("its %s %s was not imported", kind, names[i])
				}
			}
			return nil
		})
		if failed != nil && existed {
			kept[entry.Kind] = append(kept[entry.Kind], entry.Name)
		}
		if failed != nil {
			err = errors.Join(err, fmt.Errorf("%s %s: %w", entry.Kind, entry.Name, failed))
		}
		return failed == nil
	}
	for _, name := range slices.Sorted(maps.Keys(iam.Policies)) {
		set(keyring.Entry{Kind: keyring.Policy, Name: name, Document: iam.Policies[name]})
	}
	groupsOf := map[string][]string{}
	for _, g := range slices.DeleteFunc(iam.Groups, func(g seaweed.Holder) bool { return g.Disabled }) {
		set(keyring.Entry{Kind: keyring.Group, Name: g.Name, Policies: g.PolicyNames})
		for _, member := range g.Members {
			groupsOf[member] = append(groupsOf[member], g.Name)
		}
	}
	for _, who := range slices.DeleteFunc(iam.Identities, func(who seaweed.Holder) bool { return who.Disabled }) {
		for i, action := range who.Actions {
			if action == "Admin" { // of buckets, not of the cluster
				who.Actions[i] = "Admin:*"
			}
		}
		if !set(keyring.Entry{Kind: keyring.User, Name: who.Name, Actions: who.Actions, Groups: groupsOf[who.Name], Policies: who.PolicyNames}) {
			continue
		}
		users++
		for _, c := range who.Credentials {
			key := keyring.Key{AccessKey: c.AccessKey, Secret: c.SecretKey, Identity: who.Name, Disabled: strings.EqualFold(c.Status, "Inactive")}
			err = errors.Join(err, records.Import(ctx, key))
		}
	}
	return users, err
}
