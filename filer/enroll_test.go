package filer

import (
	"testing"

	"weed/internal/meta/paused"
)

func TestReportFollowsThePause(t *testing.T) {
	d := newSharedDatabase(t)
	r := d.server(realStore, 0)
	for _, reason := range []string{"restored", ""} {
		_, version, _ := d.store.Setting(t.Context(), paused.Setting)
		if _, err := d.store.SetSetting(t.Context(), paused.Setting, version, []byte(reason)); err != nil {
			t.Fatal(err)
		}
		if err := d.run(1, r); err != nil || r.report.Paused != (reason != "") {
			t.Errorf("with the reason %q, the report is %+v: %v", reason, r.report, err)
		}
	}
}
