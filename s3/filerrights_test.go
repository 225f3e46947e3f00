package s3

import (
	"strings"
	"testing"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/settings"
)

// TestRights judges clients of a filer by identities and bucket policies, as the gateway does.
func TestRights(t *testing.T) {
	keys, err := access.ReadIdentities(strings.NewReader(identities))
	if err != nil {
		t.Fatal(err)
	}
	r := Rights{keys}
	for _, c := range []struct {
		key, secret string
		want        bool
	}{{"READER", "reader's", true}, {"READER", "reader", false}, {"READER", "", false}, {"WHO", "", false}, {"", "", false}} {
		if known, err := r.Knows(c.key, c.secret); known != c.want || err != nil {
			t.Errorf("%q with %q: %v, %v", c.key, c.secret, known, err)
		}
	}
	closed := &objects.Bucket{Name: "bkt"}
	public := &objects.Bucket{Name: "bkt", Settings: map[string]string{settings.Policy: `{"Version": "2012-10-17", "Statement": [
		{"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::bkt/open/*"}]}`}}
	restricted := &objects.Bucket{Name: "bkt", Settings: map[string]string{settings.Policy: public.Settings[settings.Policy], settings.Public: `{"RestrictBuckets": true}`}}
	for _, c := range []struct {
		key     string
		in      *objects.Bucket
		op, obj string
		want    bool
	}{
		{"READER", closed, "GetObject", "a", true}, {"READER", closed, "PutObject", "a", false}, {"READER", closed, "ListObjectsV2", "", true},
		{"WRITER", closed, "PutObject", "own/a", true}, {"WRITER", closed, "PutObject", "a", false}, {"WRITER", closed, "DeleteObject", "own/a", true},
		{"", closed, "GetObject", "open/a", false}, {"", public, "GetObject", "open/a", true}, {"", public, "GetObject", "a", false},
		{"", public, "DeleteObject", "open/a", false}, {"", restricted, "GetObject", "open/a", false},
	} {
		if may, err := r.May(c.key, c.in, c.op, c.obj); may != c.want || err != nil {
			t.Errorf("%q, %s of %s: %v, %v", c.key, c.op, c.obj, may, err)
		}
	}
}

// A listing at the filer's port asks about each object. The policy of the bucket is parsed once for all of them.
func TestRightsOfOneRequestShareThePolicy(t *testing.T) {
	in := &objects.Bucket{Name: "bkt", Settings: map[string]string{settings.Policy: `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": "*"}}`}}
	may := Rights{access.NewIdentities()}.ForRequest("")
	if allocations := testing.AllocsPerRun(10, func() {
		if allowed, err := may(in, "GetObjectTagging", "a"); !allowed || err != nil {
			t.Fatal(allowed, err)
		}
	}); allocations > 5 {
		t.Errorf("a question takes %v allocations", allocations)
	}
}
