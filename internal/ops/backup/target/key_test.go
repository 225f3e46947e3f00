package target

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestFindKeySaysWhatIsWrongWithAFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	if _, _, err := FindKey(path); err == nil || !strings.Contains(err.Error(), path+": no such file") {
		t.Errorf("a missing file: %v", err)
	}
	if err := os.WriteFile(path, []byte("AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("AWS_ACCESS_KEY_ID", "other")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "other")
	if key, _, err := FindKey(path); err != nil || key.AccessKeyID != "id" || key.SecretAccessKey != "secret" {
		t.Errorf("%v, %v", key, err)
	}
}
