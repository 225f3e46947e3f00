package cmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/cluster/clusterid"
	"weed/internal/disk/roster"
)

// A copy of a detached copy stays the same store if it is given the same id. The output must not call it independent.
func TestDetachSaysThatAnIDIsUnchanged(t *testing.T) {
	dir := t.TempDir()
	pinned := `{"version":1,"cluster":"` + clusterid.Line(7).Cluster().String() + `"}`
	for name, contents := range map[string]string{roster.ClusterName: pinned, "1.dat": ""} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(contents), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, run := range []struct {
		store     string
		unchanged bool
	}{{"0000000000000008", false}, {"0000000000000008", true}, {"0000000000000009", false}} {
		code, stdout, stderr := execute(t, "detach -yes -dir="+dir+" -store="+run.store)
		if code != 0 || strings.Contains(stdout, "keeps its id") != run.unchanged || strings.Contains(stdout, "becomes an independent store") == run.unchanged {
			t.Errorf("%+v: exit code %d, output %q, errors %q", run, code, stdout, stderr)
		}
	}
}
