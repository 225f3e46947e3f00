package access

import (
	"strings"
	"testing"
)

func TestListsTheBucketsThatAUserMayUse(t *testing.T) {
	statement := func(effect, action, resource string, more ...string) string {
		return `{"Effect": "` + effect + `", "Action": "s3:` + action + `", "Resource": "arn:aws:s3:::` + resource + `"` + strings.Join(more, "") + `}`
	}
	read := func(bucket string, statements ...string) *Policy {
		p, err := ReadPolicy([]byte(`{"Statement": [`+strings.Join(statements, ",")+`]}`), bucket)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	user := func(name string, statements ...string) *Identity {
		who, _ := NewIdentity(name, nil, read(ofUser, statements...))
		return who
	}
	buckets := map[string]*Policy{
		"public":   read("public", statement("Allow", "GetObject", "public/*", `, "Principal": "*"`)),
		"shared":   read("shared", statement("Allow", "PutObject", "shared/in/*", `, "Principal": "guest"`)),
		"locked":   read("locked", statement("Deny", "*", "locked", `, "Principal": "mallory"`), statement("Deny", "*", "locked/*", `, "Principal": "mallory"`)),
		"unlisted": read("unlisted", statement("Deny", "ListBucket", "unlisted", `, "Principal": "mallory"`)),
		"closed":   read("closed", statement("Deny", "*", "closed/*", `, "Principal": "*"`)),
	}
	getA := statement("Allow", "GetObject", "a/*")
	const all = "a ab closed locked public shared unlisted"
	withActions := func(name string, actions ...string) *Identity {
		who, _ := NewIdentity(name, actions)
		return who
	}
	for name, c := range map[string]struct {
		who  *Identity
		want string
	}{
		"objects":              {user("u", getA), "a"},
		"a listing":            {user("u", statement("Allow", "ListBucket", "ab")), "ab"},
		"a folder":             {user("u", statement("Allow", "PutObject", "a/home/${aws:username}/*.jp?g")), "a"},
		"a wildcard":           {user("u", statement("Allow", "GetObject", "*")), "a ab locked public shared unlisted"},
		"the wrong resource":   {user("u", statement("Allow", "GetObject", "a"), statement("Allow", "ListBucket", "ab/*")), ""},
		"a Deny of all":        {user("u", getA, statement("Deny", "*", "a*")), ""},
		"a Deny of a part":     {user("u", getA, statement("Deny", "*", "a/secret/*")), "a"},
		"a Deny of listing":    {user("u", getA, statement("Deny", "ListAllMyBuckets", "*")), ""},
		"an unmet condition":   {user("u", statement("Allow", "GetObject", "a/*", `, "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.1"}}`)), ""},
		"a bucket's policy":    {user("guest", getA), "a shared"},
		"ListAllMyBuckets":     {user("u", statement("Allow", "ListAllMyBuckets", "*")), all},
		"a bucket's Deny":      {withActions("mallory", "Read", "List"), "a ab closed public shared unlisted"},
		"a Deny, and a policy": {user("mallory", statement("Allow", "ListAllMyBuckets", "*")), "a ab closed public shared"},
		"a Deny of its admin":  {withActions("mallory", "Admin:locked"), "locked"},
		"a session":            {root.Temporary(read(ofUser, getA)), "a"},
		"a session with more":  {user("u", getA).Temporary(read(ofUser, statement("Allow", "*", "ab/*"))), ""},
	} {
		who, got := c.who.For(noFacts{}).ForMany(), []string{}
		for bucket := range strings.FieldsSeq(all) {
			if Lists(who, bucket, func() (*Policy, bool) { return buckets[bucket], true }) {
				got = append(got, bucket)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
