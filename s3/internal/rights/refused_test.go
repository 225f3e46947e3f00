package rights

import (
	"strings"
	"testing"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/settings"
	"weed/s3/request"
)

func TestRefusalNamesTheActionForAVersion(t *testing.T) {
	who, err := access.NewIdentity("ann", []string{"List"})
	if err != nil {
		t.Fatal(err)
	}
	in := &settings.Bucket{Bucket: objects.Bucket{Name: "b", Versioning: objects.Enabled}}
	for _, c := range []struct {
		op            request.Operation
		version, want string
	}{
		{request.DeleteObject, "", "DeleteObject"},
		{request.DeleteObject, "v", "DeleteObjectVersion"},
		{request.HeadObject, "v", "GetObjectVersion"},
		{"PutObjectTagging", "v", "PutObjectVersionTagging"},
		{"PutObjectRetention", "v", "PutObjectRetention"},
	} {
		j := New(t.Context(), &Attempt{Who: who, In: in}, nil)
		if j.AllowedVersion(c.op, "k", c.version) || !strings.HasPrefix(j.LastRefusal(), c.want+` on "b/k"`) {
			t.Errorf("%+v: %s", c, j.LastRefusal())
		}
	}
}
