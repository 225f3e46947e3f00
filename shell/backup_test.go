package shell

import (
	"strings"
	"testing"
)

func TestBackupNamesTheActionThatItNeeds(t *testing.T) {
	b := newBench(t, nil)
	b.master.set(func() {
		b.master.script = map[string][]string{"/cluster/status": {"409 app may not do this: it needs the action Monitor"}}
	})
	if got := text(b.Run(bg, "cluster.backup")); !strings.Contains(got, "the action Admin") {
		t.Errorf("the refusal: %s", got)
	}
}
