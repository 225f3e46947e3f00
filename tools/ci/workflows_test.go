package main

import (
	"strings"
	"testing"
)

func TestTagIsPublishedOnlyAfterTheGate(t *testing.T) {
	release, gate := read(t, ".github/workflows/release.yml"), read(t, ".github/workflows/ci.yml")
	if !strings.Contains(release, "  gate:\n    uses: ./.github/workflows/ci.yml\n") || !strings.Contains(release, "  publish:\n    needs: [gate, build]\n") {
		t.Error("the job that publishes does not wait for the gate")
	}
	if !strings.Contains(gate, "\n  workflow_call:") || !strings.Contains(gate, "- run: .ci/run\n") {
		t.Error("the release can't call ci.yml, or ci.yml does not run the gate")
	}
}
