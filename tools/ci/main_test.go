//go:build integration

package main

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

// Each test of this module passes unless a variable says otherwise.
const moduleTests = `//go:build integration && long

package p

import (
	"os"
	"testing"
)

func TestA(t *testing.T) {
	if os.Getenv("FAULT") != "" {
		t.Run("sub", func(t *testing.T) { t.Error("wrong with the seed", os.Getenv("WEEDTEST_SEED")) })
	}
}

func TestB(t *testing.T) { t.Log("chatter") }
`

func shell(t *testing.T, script string) {
	t.Helper()
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// interrupter cancels a run when the output has a text.
type interrupter struct {
	text   bytes.Buffer
	cancel context.CancelFunc
}

func (w *interrupter) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("hanging")) {
		w.cancel()
	}
	return w.text.Write(p)
}

func TestLongRunGoesOnAndResumes(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("SEED", "7")
	shell(t, `mkdir p; echo module m >go.mod; echo .ci >.gitignore
		printf 'nothing:\nmaybe:\n\t@[ "$(FAULT)" != hang ] || { echo hanging; tail -f /dev/null; }\n' >Makefile`)
	if err := os.WriteFile("p/p_test.go", []byte(moduleTests), 0o600); err != nil {
		t.Fatal(err)
	}
	shell(t, "git init; git add .; git -c user.name=test -c user.email=test@example.com -c commit.gpgSign=false commit -m first")
	try := func(fault, args string, passes bool, patterns ...string) string {
		t.Helper()
		t.Setenv("FAULT", fault)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		out := &interrupter{cancel: cancel}
		err := run(ctx, out, &part{name: "gate", steps: []*step{target("nothing", unit)}}, []*part{
			{name: "a", steps: []*step{{tier: long, picks: []string{"p/TestA"}, seeded: true}}},
			{name: "b", steps: []*step{{tier: long, picks: []string{"p/*"}, flags: os.Getenv("FLAGS")}}},
			{name: "c", steps: []*step{target("maybe", unit)}},
			{name: "d", steps: []*step{target("nothing", unit)}},
		}, strings.Fields(args))
		for _, pattern := range patterns {
			if (err == nil) != passes || !regexp.MustCompile(pattern).Match(out.text.Bytes()) {
				t.Fatalf("%v; want passes=%v and %s in:\n%s", err, passes, pattern, &out.text)
			}
		}
		return out.text.String()
	}

	out := try("hang", "", false, `a +\w{8} +FAILED .*\nb +\w{8} +passed .*\nc +\w{8} +interrupted .*\nd +- +not run`)
	if strings.Contains(out, "chatter") {
		t.Errorf("the output of a test that passed is printed:\n%s", out)
	}
	shell(t, captures(`To replay: (.*)`, out)[0]+" | grep 'wrong with the seed 7'")

	try("", "", true, `(?s)^1 of 4 parts.*c: passed.*d: passed.*a: passed`)
	try("", "", true, `^4 of 4 parts.*\n\npart`)
	try("", "a e", false, `^$`)

	shell(t, "echo >new.txt")
	t.Setenv("FLAGS", "-skip=TestB")
	try("", "", false, `^0 of 4 parts`, "TestB in p did not run", `b +\w{8}\+\w{6} +FAILED`)
}
