//go:build integration

package testcluster_test

import (
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"weed/internal/blob"
	"weed/internal/test/testcluster"
)

// The id of a volume that is there but can't be served goes to no new volume, and the log names it.
func TestIDsOfUnservedVolumesAreTaken(t *testing.T) {
	t.Parallel()
	for file, said := range map[string]string{"cold_50.ec03": `"weed takeover" says what they lack`, "50.vif": `"weed takeover" fetches it`, "50.dat": "can't be opened"} {
		t.Run(file, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.WriteFile(filepath.Join(dir, file), []byte("{}"), 0o600); err != nil {
				t.Fatal(err)
			}
			c := testcluster.New(t)
			m := c.StartMaster()
			v := c.StartVolume("-dir=" + dir)
			c.WaitWritable()
			fid, err := blob.ParseFileID(testcluster.Do(http.MethodGet, m.URL("/dir/assign"), "").Field(t, "fid"))
			if err != nil || fid.Volume <= 50 {
				t.Errorf("assigned %v (%v), want a volume above 50", fid, err)
			}
			wantText(t, "the log", v.Log(), said)
		})
	}
}
