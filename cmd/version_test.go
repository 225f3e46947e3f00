package cmd

import (
	"runtime/debug"
	"testing"
)

// TestRecorded reads what Go records of a build: go install, go build in a clone, and without the repository.
func TestRecorded(t *testing.T) {
	const commit = "6125716f97165b56ebab492234e01ac12e1e2f0d"
	for _, c := range []struct{ version, commit, modified, want string }{
		{"v0.0.0-20261218173411-6125716f9716", commit, "false", "6125716f9716"},
		{"v0.0.0-20261218173411-6125716f9716+dirty", commit, "true", "6125716f9716-dirty"},
		{"v1.2.4-0.20261218173411-6125716f9716", commit, "false", "6125716f9716"},
		{"v1.2.3", commit, "false", "v1.2.3"},
		{"v1.2.3+dirty", commit, "true", "v1.2.3-dirty"},
		{"(devel)", commit, "true", "6125716f9716-dirty"},
		{"v1.2.3", "", "", "v1.2.3"},
		{"(devel)", "", "", "devel"},
		{"", "", "", "devel"},
	} {
		info := &debug.BuildInfo{Main: debug.Module{Version: c.version}}
		if c.commit != "" {
			info.Settings = []debug.BuildSetting{{Key: "vcs", Value: "git"}, {Key: "vcs.revision", Value: c.commit}, {Key: "vcs.modified", Value: c.modified}}
		}
		if got := recorded(info); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
