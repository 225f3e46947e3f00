package main

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// resultsDir has the last result and the last log of each part. Git ignores it.
const resultsDir = ".ci/results"

// partGoal is the time that a part should keep to. The table marks a slower part, which still passes, because machines differ.
const partGoal = 20 * time.Minute

type verdict string

const (
	notRun      verdict = "not run"
	interrupted verdict = "interrupted"
	failed      verdict = "FAILED"
	passed      verdict = "passed"
)

// A result is the last run of a part.
type result struct {
	Commit  string
	Verdict verdict
	Took    time.Duration
	Ended   time.Time // zero if the run did not reach its end
}

func resultFile(p *part, ending string) string { return filepath.Join(resultsDir, p.name+ending) }

// loadResult takes a file that is missing or torn for a part that has not run.
func loadResult(p *part) (r result) {
	text, err := os.ReadFile(resultFile(p, ".json"))
	if err != nil || json.Unmarshal(text, &r) != nil {
		return result{Commit: "-", Verdict: notRun}
	}
	return r
}

func (r result) save(p *part) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return os.WriteFile(resultFile(p, ".json"), text, 0o644)
}

// pending returns the parts that have not passed on a commit. The part that has waited longest comes first,
// so that runs which are interrupted still reach every part in turn, even if the commit changes between them.
func pending(parts []*part, commit string) []*part {
	parts = slices.DeleteFunc(slices.Clone(parts), func(p *part) bool {
		r := loadResult(p)
		return r.Verdict == passed && r.Commit == commit
	})
	slices.SortStableFunc(parts, func(a, b *part) int { return loadResult(a).Ended.Compare(loadResult(b).Ended) })
	return parts
}

func printResults(out io.Writer, parts []*part) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\npart\tcommit\tverdict\ttime")
	var sum time.Duration
	for _, p := range parts {
		r, remark := loadResult(p), ""
		if sum += r.Took; r.Took > partGoal {
			remark = ", which is too long: split this part"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%v%s\n", p.name, r.Commit, r.Verdict, r.Took.Round(time.Second), remark)
	}
	fmt.Fprintf(table, "all\t\t\t%v\nThe logs are in %s.\n", sum.Round(time.Second), resultsDir)
	return table.Flush()
}

// currentCommit names the source. Changes that are not committed add their hash, so that no verdict is taken for other source.
func currentCommit() (string, error) {
	const script = "git rev-parse --short=8 HEAD && git diff --no-ext-diff --binary HEAD && git ls-files -z --others --exclude-standard | xargs -0r git hash-object --"
	out, err := exec.Command("sh", "-c", script).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("ask git for the commit: %w: %.400s", err, out)
	}
	commit, changes, _ := strings.Cut(string(out), "\n")
	if changes != "" {
		commit += fmt.Sprintf("+%.3x", sha256.Sum256([]byte(changes)))
	}
	return commit, nil
}
