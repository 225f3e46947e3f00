//go:build integration && long && linux

package life

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// A plant is a bug that the life test has to find. It exists only in an overlay of the compiler, so no build of weed can have it by mistake.
type plant struct {
	name               string
	file, sound, wrong string
	steps              string // separated by semicolons
	violation          string
}

var plants = []plant{{
	name: "promises", // a read does not compute a missing shard, although the rebuild does
	file: "internal/erasure/reader.go", sound: "r.ReadShard(number, p[read:]", wrong: "r.Fetch(number, p[read:]",
	steps: "add a1; add a2; add a3; add a4; add a5; flag -survive=2; start a; clients; margin 2; shards; shards; shards; margin 2; " +
		"fail a1; fail a2; serve",
	violation: "promises: every acknowledged item can be read",
}, {
	name: "truth-of-status", // weed status drops all problems
	file: "shell/status.go", sound: "problems.Of(&s.masters, s.overview, time.Now())", wrong: "nil",
	steps: "add a1; add a2; add a3; add a4; add a5; add a6; add a7; flag -master.repairDelay=1h; start a; clients blobs files copies; wait 20s; " +
		"fail a4; fail a5; fail a6; fail a7; wait 60s",
	violation: "truth: weed status is green, and a read has failed",
}, {
	name: "truth-of-check", // weed check names no lost file or object
	file: "shell/storecheck_names.go", sound: "!d.Aside:", wrong: "d.Aside:",
	steps:     "add a1; start a; clients versions locks multipart; wait 10s; rest; sector .dat middle; sector .dat middle; sector .dat middle; losses",
	violation: "truth: weed check names exactly what is lost",
}, {
	name: "recovery", // a new disk takes the name of a forgotten disk, and so inherits its drain
	file: "master/internal/registry/names.go", sound: "return false, otherName(hb, at, at)", wrong: "",
	steps: "add a1; add a2; add a3; add a4; start a; clients; settle; drain a4; stop a; remove a4; start a; forget a4; " +
		"stop a; add a5; start a; settle; exercise",
	violation: "recovery: every disk has data",
}, {
	name: "age", // a small object leaves the row with its content behind
	file: "internal/meta/kvstore/rows.go", sound: "t.Delete(kv.Bodies, old.body)", wrong: "",
	steps:     "add a1; start a; clients; settle; churn 1",
	violation: "age: the store keeps exactly what it kept before",
}}

// TestPlants proves that each check can fail. The same steps must pass without the bug, or their failure would prove nothing.
func TestPlants(t *testing.T) {
	for _, p := range plants {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			if out, err := p.replay(t, *binary); err != nil {
				t.Fatalf("the life fails without the bug:\n%s", out)
			}
			out, err := p.replay(t, p.build(t))
			_, reason, isFound := strings.Cut(out, p.violation)
			if err == nil || !isFound {
				t.Fatalf("the life has not failed with %q:\n%s", p.violation, out)
			}
			reason, _, _ = strings.Cut(reason, "\n")
			t.Logf("%s%.300s", p.violation, reason)
		})
	}
}

// build returns the path of a weed that has the bug.
func (p *plant) build(t *testing.T) string {
	original, err := filepath.Abs(filepath.Join("../../..", p.file))
	source, readErr := os.ReadFile(original)
	if err := errors.Join(err, readErr); err != nil || strings.Count(string(source), p.sound) != 1 {
		t.Fatalf("%s must have %q exactly once (%v): move the plant", p.file, p.sound, err)
	}
	dir := t.TempDir()
	changed, overlay, weed := filepath.Join(dir, "changed.go"), filepath.Join(dir, "overlay.json"), filepath.Join(dir, "weed")
	list, err := json.Marshal(map[string]any{"Replace": map[string]string{original: changed}})
	source = []byte(strings.Replace(string(source), p.sound, p.wrong, 1))
	if err := errors.Join(err, os.WriteFile(overlay, list, 0o600), os.WriteFile(changed, source, 0o600)); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("go", "build", "-buildvcs=false", "-overlay="+overlay, "-o", weed, "weed/cmd/weed").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	return weed
}

// replay runs the steps in another process, whose failure does not fail this test.
func (p *plant) replay(t *testing.T, weed string) (string, error) {
	dir := t.TempDir()
	steps := filepath.Join(dir, "steps.life")
	if err := os.WriteFile(steps, []byte(strings.ReplaceAll(p.steps, ";", "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	life := exec.Command(os.Args[0], "-test.run=^TestReplay$", "-life.steps="+steps, "-life.weed="+weed,
		"-life.notice="+noticeTime.String(), "-life.failover="+failoverTime.String())
	life.Env = append(os.Environ(), "TMPDIR="+dir) // a life that fails keeps its logs
	out, err := life.CombinedOutput()
	return string(out), err
}
