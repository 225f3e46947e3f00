package shell

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/wire"
	"weed/s3/keyring"
)

// The stored policy of AWS can't be replaced, and gives more than the file's policy of that name.
func TestImportGivesNoOtherPolicy(t *testing.T) {
	master := httptest.NewServer(http.HandlerFunc((&s3Cluster{keys: wire.S3Keys{Cluster: "c"}}).serveMaster))
	defer master.Close()
	c, err := client.New(client.Config{Masters: []string{master.Listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const full = "AmazonS3FullAccess"
	records, file := keyring.Records{Masters: c, Secret: secret.New()}, filepath.Join(t.TempDir(), "users.json")
	if _, err := records.Set(bg, keyring.Policy, full, func(e *keyring.Entry) { e.Document = []byte(keyring.AWSPolicies[full]) }); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(`{"identities": [{"name": "ann", "policy_names": ["`+full+`"]}, {"name": "bo"}],
		"policies": {"`+full+`": {"Statement": [{"Effect": "Allow", "Action": "s3:GetObject", "Resource": "*"}]}}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	b := newBench(t, func(cfg *Config) {
		cfg.Client, cfg.Secret = c, func() (*secret.Secret, error) { return records.Secret, nil }
	})
	if got := text(b.Run(bg, "user.import '"+file+"'")); !strings.Contains(got, "user ann: its policy "+full+" was not imported") {
		t.Errorf("the error: %s", got)
	}
	if users, err := records.Entries(bg, keyring.User); err != nil || len(users) != 1 || users[0].Name != "bo" {
		t.Errorf("%+v, %v", users, err)
	}
}

// Without a filer or a gateway, the imported users get no origin, like those of earlier releases.
func TestImportFollowsTheFileOnlyWhenItRevokes(t *testing.T) {
	master := httptest.NewServer(http.HandlerFunc((&s3Cluster{keys: wire.S3Keys{Cluster: "c"}}).serveMaster))
	defer master.Close()
	c, err := client.New(client.Config{Masters: []string{master.Listener.Addr().String()}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	records, file := keyring.Records{Masters: c, Secret: secret.New()}, filepath.Join(t.TempDir(), "users.json")
	b := newBench(t, func(cfg *Config) {
		cfg.Client, cfg.Secret = c, func() (*secret.Secret, error) { return records.Secret, nil }
	})
	const users = `{"identities": [{"name": "ann", "disabled": false, "actions": ["Read"], "credentials": [{"accessKey": "A", "secretKey": "a"}]},
		{"name": "bo", "actions": ["List"], "credentials": [{"accessKey": "B", "secretKey": "b", "status": "Active"}]}]}`
	for _, step := range []struct{ flags, text, want string }{
		{"", users, "ann false [Read], bo [List], B false"},
		{"", strings.NewReplacer("false", "true", "Active", "Inactive", "List", "Write").Replace(users), "ann true [Read], bo [List], B true"},
		{"", users, "ann true [Read], bo [List], B true"},
		{"-overwrite", strings.Replace(users, "List", "Write", 1), "ann false [Read], bo [Write], B false"},
	} {
		if err := errors.Join(os.WriteFile(file, []byte(step.text), 0o600), b.Run(bg, "user.import "+step.flags+" '"+file+"'")); err != nil {
			t.Fatal(err)
		}
		now, err := records.Snapshot(bg)
		if err != nil {
			t.Fatal(err)
		}
		ann, bo := now.Entry(keyring.User, "ann"), now.Entry(keyring.User, "bo")
		if got := fmt.Sprintf("ann %v %v, bo %v, B %v", ann.Disabled, ann.Actions, bo.Actions, now.Key("B").Disabled); got != step.want {
			t.Errorf("%s, want %s", got, step.want)
		}
	}
}
