package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"weed/client"
	"weed/client/filer"
	"weed/internal/bucket/sse"
	"weed/internal/security/secret"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/s3/xmlbody"
)

var s3EncryptionCommands = []Spec{
	{
		Name: "s3.bucket.encryption", Args: "bucket", Short: "Show, enable or disable the encryption of a bucket's new objects.",
		Long:    "Existing objects stay as they are. Without the cluster's secret, encrypted objects are lost: keep a copy of it.",
		Example: "s3.bucket.encryption -enable photos", Complete: completeBuckets,
		New: func() Command { return new(s3Encryption) },
	},
	{
		Name: "s3.kms.list", Short: "List the named keys that encrypt objects.",
		Example: "s3.kms.list", New: func() Command { return new(kmsList) },
	},
	{
		Name: "s3.kms.create", Args: "name", Short: "Create a named key for SSE-KMS.",
		Example: "s3.kms.create payroll", New: func() Command { return new(kmsCreate) },
	},
	{
		Name: "s3.kms.rotate", Args: "name", Short: "Give a named key a new version for new objects.",
		Long:    "No object is rewritten. The older versions of the key stay for the older objects. The key of SSE-S3 is named default.",
		Example: "s3.kms.rotate default", New: func() Command { return new(kmsRotate) },
	},
	{
		Name: "s3.kms.delete", Args: "name", Short: "Delete a named key that no object needs.",
		Long:    "The command reads all buckets. It never deletes a key that a locked version or a bucket's default needs.",
		Example: "s3.kms.delete payroll", New: func() Command { return new(kmsDelete) },
	},
}

type s3Encryption struct {
	inBucket
	enable, disable bool
	key             string
}

func (c *s3Encryption) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.enable, "enable", "Encrypt new objects.")
	f.String(&c.key, "key", "name", "Use this key of s3.kms.create (SSE-KMS) instead of the default key (SSE-S3).", nil)
	f.Switch(&c.disable, "disable", "Encrypt only the new objects that ask for it.")
}

func (c *s3Encryption) Check(args []string) error {
	switch {
	case c.enable && c.disable:
		return usageErrorf("give -enable or -disable, not both")
	case c.key != "" && !c.enable:
		return usageErrorf("add -enable to set a key")
	}
	return c.inBucket.Check(args)
}

func (c *s3Encryption) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	rule, err := s3.Encryption(ctx, c.bucket)
	if err == nil && (c.disable || c.key != "" || c.enable && rule.Mode == sse.None) { // -enable alone keeps a named key
		switch {
		case c.disable:
			rule = sse.Rule{BlocksCustomer: rule.BlocksCustomer}
		case c.key != "":
			rule.Mode, rule.KeyID = sse.KMS, c.key
		default:
			rule.Mode = sse.S3
		}
		err = s3.Put(ctx, c.sub("encryption"), xmlbody.AppendEncryption(nil, rule))
	}
	if err != nil {
		return err
	}
	now := rule.Apply(sse.Choice{})
	return c.print(e, map[string]string{"algorithm": now.Mode.Algorithm(), "key": now.Key}, func(w io.Writer) {
		switch now.Mode {
		case sse.S3:
			fmt.Fprintf(w, "%s encrypts new objects with the default key (SSE-S3).\n", c.bucket)
		case sse.KMS:
			fmt.Fprintf(w, "%s encrypts new objects with the key %s (SSE-KMS).\n", c.bucket, now.Key)
		default:
			fmt.Fprintf(w, "%s encrypts only the objects that ask for it.\n", c.bucket)
		}
		if c.enable {
			fmt.Fprintln(w, "Keep a copy of the cluster's secret: without it these objects are lost.")
		}
	})
}

type kmsList struct {
	noArgs
	output
}

func (c *kmsList) Run(ctx context.Context, e *Env) error {
	keys, err := e.Filer.KMS().List(ctx)
	if err != nil {
		return err
	}
	return c.print(e, map[string][]filer.EncryptionKey{"keys": keys}, func(w io.Writer) {
		if len(keys) == 0 {
			fmt.Fprintln(w, "There are no encryption keys. The first encrypted object creates the default key.")
			return
		}
		t := newTable("NAME", ">VERSIONS", "CREATED", "ROTATED", "STATE")
		for _, k := range keys {
			rotated, state := "", "ok"
			if k.Versions > 1 {
				rotated = k.Rotated.Format(time.DateOnly)
			}
			if k.Unreadable > 0 {
				state = "the server's secret does not open " + count(k.Unreadable, "version")
			} else if k.Deleting {
				state = "being deleted"
			}
			t.add(k.Name, k.Versions, k.Created.Format(time.DateOnly), rotated, state)
		}
		t.write(w)
	})
}

// ofKey is a part of commands about one named key.
type ofKey struct {
	output
	name string
}

// Check implements Command.
func (k *ofKey) Check(args []string) (err error) {
	if k.name, err = oneArg(args, "the name of a key is"); err == nil {
		if err := sse.CheckName(k.name); err != nil {
			return usageErrorf("%v", err)
		}
	}
	return err
}

// report prints a sentence about the key, unless its change has failed.
func (k *ofKey) report(e *Env, err error, format string) error {
	if err != nil {
		return err
	}
	return k.print(e, map[string]string{"name": k.name}, func(w io.Writer) { fmt.Fprintf(w, format, k.name) })
}

type kmsCreate struct{ ofKey }

func (c *kmsCreate) Run(ctx context.Context, e *Env) error {
	return c.report(e, e.Filer.KMS().Create(ctx, c.name), "The key %s was created.\n")
}

type kmsRotate struct {
	ofKey
	secretLost bool
}

func (c *kmsRotate) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.secretLost, "secretLost", "Rotate although the server's secret does not open the key. The older objects stay unreadable.")
}

func (c *kmsRotate) Run(ctx context.Context, e *Env) error {
	return c.report(e, e.Filer.KMS().Rotate(ctx, c.name, c.secretLost), "The key %s has a new version. Its older versions stay for the older objects.\n")
}

type kmsDelete struct {
	ofKey
	consent
	force bool
}

func (c *kmsDelete) Flags(f *Flags) {
	c.output.Flags(f)
	c.consent.Flags(f)
	f.Switch(&c.force, "force", "Delete the key even if objects need it. Nobody can read them afterwards.")
}

func (c *kmsDelete) Run(ctx context.Context, e *Env) error {
	if c.force {
		if err := c.obtain(ctx, e, "This deletes the key "+c.name+". All objects and versions that it encrypts become unreadable permanently"); err != nil {
			return err
		}
	}
	orphaned, err := e.Filer.KMS().Delete(ctx, c.name, c.force)
	if err != nil {
		return err
	}
	return c.print(e, map[string]any{"name": c.name, "orphaned": orphaned}, func(w io.Writer) {
		fmt.Fprintf(w, "The key %s was deleted.\n", c.name)
		if orphaned > 0 {
			fmt.Fprintf(w, "Objects, versions and uploads that can now only be deleted: %d.\n", orphaned)
		}
		if len(e.mirrored(ctx)) > 0 {
			fmt.Fprintln(w, "The deletion does not follow to mirrors. Their objects stay readable until s3.kms.delete runs there, too.")
		}
	})
}

// resealEncryptionKeys is the part of secret.reseal for the metadata store. It returns how many versions of keys it has changed.
func (e *Env) resealEncryptionKeys(ctx context.Context, first *secret.Secret) (int, error) {
	if e.shell.findFiler == nil {
		return 0, nil
	}
	cluster, err := e.Client.Overview(ctx)
	if err != nil {
		return 0, err
	}
	if len(cluster.Running(wire.RoleFiler))+len(cluster.Running(wire.RoleGateway)) == 0 {
		fmt.Fprintln(e.Err, "No filer or S3 gateway runs. If there are encrypted objects, start one, and repeat this command before you remove the old secret.")
		return 0, nil
	}
	f, err := e.shell.findFiler(ctx)
	if err != nil {
		return 0, err
	}
	keys, err := f.KMS().List(ctx)
	if errors.Is(err, client.ErrNotFound) || err == nil && len(keys) == 0 { // an older release has no such route, and no keys
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	// A server reads its secret file once a second.
	for begun := time.Now(); ; {
		changed, err := f.KMS().Reseal(ctx, first.ID())
		if err == nil || time.Since(begun) > newKeyPatience || !pause.For(ctx, e.shell.pollEvery) {
			return changed, err
		}
	}
}
