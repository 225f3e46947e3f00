package shell

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"weed/internal/bucket/acl"
	"weed/internal/ops/gateway"
	"weed/s3/xmlbody"
)

var s3AccessCommands = []Spec{
	{
		Name: "s3.bucket.access", Args: "bucket", Short: "Show whether a bucket is public, make it public or private, or enable its ACLs.",
		Long: "In a public bucket anybody can download the current objects, but can't list or change them.\n" +
			"If a custom policy, an ACL or the user anonymous could keep a bucket public, -private also sets its public access block.",
		Example: "s3.bucket.access -public photos", Complete: completeBuckets,
		New: func() Command { return new(s3Access) },
	},
	{
		Name: "s3.policy.explain", Args: "user action resource", Short: "Say whether a user may do an action, and which statement decides that.",
		Long:    "The user is a name, an access key, or anonymous. The resource is a bucket, or bucket/key. Conditions see only the facts that you give.",
		Example: "s3.policy.explain -facts=aws:SourceIp=10.0.0.1 alice s3:GetObject photos/a.jpg",
		New:     func() Command { return new(s3Explain) },
	},
}

type s3Access struct {
	inBucket
	public, private bool
	acls            string
}

func (c *s3Access) Flags(f *Flags) {
	c.output.Flags(f)
	f.Switch(&c.public, "public", "Let anybody download the objects.")
	f.Switch(&c.private, "private", "Let nobody in without a key or a share link.")
	f.String(&c.acls, "acls", "on|off", "Enable or disable ACLs, with which applications make single objects public.", nil)
}

func (c *s3Access) Check(args []string) error {
	switch {
	case c.public && c.private:
		return usageErrorf("give -public or -private, not both")
	case c.acls != "" && c.acls != "on" && c.acls != "off":
		return usageErrorf("-acls is on or off")
	}
	return c.inBucket.Check(args)
}

// s3AccessState is who gets into a bucket without a key.
type s3AccessState struct {
	Public bool `json:"public"`
	// PublicACLs says that single objects may be public.
	PublicACLs bool `json:"publicACLs"`
	ACLs       bool `json:"acls"`

	policy  []byte // without white space
	blocked xmlbody.PublicAccess
}

func (c *s3Access) read(ctx context.Context, s3 *gateway.Client) (s s3AccessState, err error) {
	var policy []byte
	var ownership string
	if s.Public, err = s3.IsPublic(ctx, c.bucket); err == nil {
		policy, err = s3.Policy(ctx, c.bucket)
	}
	if err == nil {
		ownership, err = s3.Ownership(ctx, c.bucket)
	}
	if err == nil {
		s.blocked, err = s3.PublicAccess(ctx, c.bucket)
	}
	var compact bytes.Buffer
	if err == nil && len(policy) > 0 {
		err = json.Compact(&compact, policy)
	}
	s.policy, s.ACLs = compact.Bytes(), ownership != "" && ownership != acl.OwnerEnforced
	s.PublicACLs = s.ACLs && !s.blocked.IgnoreACLs
	return s, err
}

// publicPolicy is the policy that the console writes, too.
func (c *s3Access) publicPolicy() []byte {
	resource, _ := json.Marshal("arn:aws:s3:::" + c.bucket + "/*") // a string always encodes
	return fmt.Appendf(nil, `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":%s}]}`, resource)
}

func (c *s3Access) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	s, err := c.read(ctx, s3)
	for _, step := range []struct {
		wanted bool
		do     func(context.Context, *Env, *gateway.Client, *s3AccessState) error
	}{{c.public, c.makePublic}, {c.acls != "", c.setACLs}, {c.private, c.dropPolicy}, {c.private, c.block}} {
		if err == nil && step.wanted {
			if err = step.do(ctx, e, s3, &s); err == nil {
				s, err = c.read(ctx, s3)
			}
		}
	}
	if err != nil {
		return err
	}
	return c.print(e, s, func(w io.Writer) {
		switch {
		case s.Public:
			fmt.Fprintf(w, "%s is public.\n", c.bucket)
		case s.PublicACLs:
			fmt.Fprintf(w, "%s is private, except for objects with a public ACL.\n", c.bucket)
		default:
			fmt.Fprintf(w, "%s is private.\n", c.bucket)
		}
		if s.ACLs {
			fmt.Fprintln(w, "ACLs are enabled.")
		}
		if s.blocked != (xmlbody.PublicAccess{}) {
			fmt.Fprintln(w, "It has a public access block.")
		}
	})
}

func (c *s3Access) makePublic(ctx context.Context, e *Env, s3 *gateway.Client, s *s3AccessState) error {
	if len(s.policy) > 0 && !bytes.Equal(s.policy, c.publicPolicy()) {
		return errors.New("the bucket has a custom policy, which this command would replace: edit or delete the policy with an S3 client or the console")
	}
	// The block may be all that keeps an old public ACL from letting everybody list or write.
	switch forACLs := (xmlbody.PublicAccess{BlockACLs: s.blocked.BlockACLs, IgnoreACLs: s.blocked.IgnoreACLs}); {
	case forACLs == s.blocked:
	case s.ACLs && forACLs != xmlbody.PublicAccess{}:
		if err := s3.Put(ctx, c.sub("publicAccessBlock"), forACLs.AppendXML(nil)); err != nil {
			return err
		}
		fmt.Fprintln(e.Err, "The public access block now applies only to ACLs.")
	default:
		if err := s3.Delete(ctx, c.sub("publicAccessBlock")); err != nil {
			return err
		}
		fmt.Fprintln(e.Err, "The public access block was removed.")
	}
	return s3.Put(ctx, c.sub("policy"), c.publicPolicy())
}

func (c *s3Access) setACLs(ctx context.Context, _ *Env, s3 *gateway.Client, s *s3AccessState) error {
	mode := acl.OwnerEnforced
	if c.acls == "on" {
		if mode = acl.ObjectWriter; s.ACLs { // in any mode
			return nil
		}
	}
	return s3.SetOwnership(ctx, c.bucket, mode)
}

func (c *s3Access) dropPolicy(ctx context.Context, _ *Env, s3 *gateway.Client, s *s3AccessState) error {
	if !bytes.Equal(s.policy, c.publicPolicy()) { // a custom policy may also name users, or deny something
		return nil
	}
	return s3.Delete(ctx, c.sub("policy"))
}

func (c *s3Access) block(ctx context.Context, _ *Env, s3 *gateway.Client, s *s3AccessState) error {
	if !s.Public && !s.PublicACLs {
		return nil
	}
	all := xmlbody.PublicAccess{BlockACLs: true, IgnoreACLs: true, BlockPolicy: true, RestrictBuckets: true}
	return s3.Put(ctx, c.sub("publicAccessBlock"), all.AppendXML(nil))
}

type s3Explain struct {
	inBucket
	user, action string
	facts        []string
}

func (c *s3Explain) Flags(f *Flags) {
	c.output.Flags(f)
	f.List(&c.facts, "facts", "The condition keys of the request, each as key=value.", nil)
}

func (c *s3Explain) Check(args []string) error {
	if len(args) != 3 {
		return usageErrorf("give a user, an action and a resource, such as: alice s3:GetObject photos/a.jpg")
	}
	c.user, c.action = args[0], args[1]
	c.bucket, c.prefix, _ = strings.Cut(strings.TrimPrefix(args[2], "arn:aws:s3:::"), "/")
	return c.inBucket.Check([]string{c.bucket})
}

func (c *s3Explain) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	r := c.sub("explain")
	r.Query["x-user"], r.Query["x-action"], r.Query["x-key"], r.Query["x-fact"] = []string{c.user}, []string{c.action}, []string{c.prefix}, c.facts
	var why struct {
		User    string `json:"user"`
		Allowed bool   `json:"allowed"`
		Reason  string `json:"reason"`
	}
	err = s3.GetXML(ctx, r, &why)
	if gateway.HasCode(err, "NoSuchBucket") && strings.TrimPrefix(strings.ToLower(c.action), "s3:") == "createbucket" {
		return fmt.Errorf("the name %s is free, but this command explains only existing buckets. The user's own actions and policies decide s3:CreateBucket: "+
			"user.list and policy.list show them, and weed trace gives the reason for a refusal", c.bucket)
	} else if err != nil {
		return err
	}
	return c.print(e, why, func(w io.Writer) {
		outcome := "Refused"
		if why.Allowed {
			outcome = "Allowed"
		}
		fmt.Fprintf(w, "%s for %s: %s.\n", outcome, why.User, why.Reason)
	})
}
