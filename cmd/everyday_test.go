package cmd

import (
	"fmt"
	"net/http"
	"os"
	"strings"
	"syscall"
	"testing"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/local"
	"weed/internal/test/freeport"
	"weed/internal/text/spelling"
	"weed/shell"
)

// privatePlace makes the test's servers the only ones that its commands can find.
func privatePlace(t *testing.T) {
	t.Helper()
	dir, err := os.MkdirTemp(scratch, "") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv(local.Variable, dir)
	t.Setenv(masterVariable, "")
}

// wantRun runs weed as another process, and checks its exit code and parts of its output.
func wantRun(t *testing.T, line string, code int, parts ...string) string {
	t.Helper()
	got, stdout, stderr := run(t, strings.Fields(line)...)
	for _, part := range append(parts, "") {
		if got != code || !strings.Contains(stdout+stderr, part) {
			t.Fatalf("weed %s: exit code %d, want %d and %q:\n%s%s", line, got, code, part, stdout, stderr)
		}
	}
	return stdout
}

func TestEveryVerbIsACommandOfTheShell(t *testing.T) {
	root := newRoot()
	for _, noun := range spelling.Nouns {
		for _, verb := range noun.Verbs {
			command := cli.Subcommand(cli.Subcommand(root, noun.Word), verb.Word)
			if _, found := shell.Lookup(verb.Command); !found || !strings.HasPrefix(command.Example, command.CommandPath()) {
				t.Errorf("%s: the shell has no %s, or the example is %q", command.CommandPath(), verb.Command, command.Example)
			}
			if verb.Word == "list" && cli.FindFlag(command, "json") == nil {
				t.Errorf("%s has no -json", command.CommandPath())
			}
		}
		privatePlace(t)
		for line := range strings.Lines(noun.Example) {
			if code, _, stderr := execute(t, strings.TrimPrefix(line, "weed")); code != exitFailure || !strings.Contains(stderr, "no store was found") {
				t.Errorf("%s: exit code %d, %s", line, code, stderr)
			}
		}
	}
}

func TestMistakesComeBeforeTheSearch(t *testing.T) {
	privatePlace(t)
	for line, want := range map[string]string{
		"bucket":                   "weed bucket: a command is needed: one of create, list, delete",
		"bucket craete x":          `did you mean "create"?`,
		"bucket -master=a:1 list":  "put the flags after the whole command",
		"bucket create":            "weed bucket create: the name of a bucket is needed\n\"weed help bucket create\" shows the usage.\n",
		"key create app -bucket=":  "-bucket is empty",
		"key create app -actions=": "-actions: ",
		"key create app -readonly": "did you mean -readOnly?",
		"disk.list":                `outside the shell it is "weed disk list"`,

		"key create app -readOnly -actions=Admin": "does not go together",
	} {
		if code, _, stderr := execute(t, line); code != exitUsage || !strings.Contains(stderr, want) {
			t.Errorf("weed %s: exit code %d, %q; want %q", line, code, stderr, want)
		}
	}
	if code, _, stderr := execute(t, "bucket list -master="); code != exitFailure || !strings.Contains(stderr, "-master: it is empty") {
		t.Errorf("an empty -master: exit code %d, %q", code, stderr)
	}
}

// TestEverydayCommandsFindTheirStore runs in other directories than its servers, and names no address and no secret.
func TestEverydayCommandsFindTheirStore(t *testing.T) {
	privatePlace(t)
	port, s3, dir := freeport.Port(t), freeport.Port(t), t.TempDir()
	master := fmt.Sprint("127.0.0.1:", port)
	start(t, "server", "-dir="+dir, "-closed", "-s3", "-pulseSeconds=1", fmt.Sprint("-master.port=", port), fmt.Sprint("-s3.port=", s3),
		fmt.Sprint("-volume.port=", freeport.Port(t)))
	await(t, http.StatusOK, "GET", fmt.Sprint("http://127.0.0.1:", s3, "/readyz"), "")
	await(t, http.StatusOK, "GET", "http://"+master+"/readyz", "")

	wantRun(t, "bucket create photos", exitOK, "The bucket photos is ready.")
	wantRun(t, "key create app -bucket=photos -json", exitOK, `"actions":["Read:photos","Write:photos","List:photos"]`)
	wantRun(t, "key create -readOnly it's;#x -bucket photos -json", exitOK, `"name":"it's;#x","actions":["Read:photos","List:photos"]`)
	wantRun(t, "bucket list -json", exitOK, `"name":"photos"`)
	wantRun(t, "site status", exitOK, "There is no other site.")
	wantRun(t, "disk replace /nowhere", exitFailure, `weed disk replace: no server has the directory "/nowhere": weed disk list shows`)
	wantRun(t, "bucket delete photos", exitOK, "Store: "+master+" in "+dir)
	wantRun(t, "bucket list -master="+master, exitFailure, "-secretFile")

	other, p := store(t)
	named := "-master=" + master + " -secretFile=" + dir + "/cluster.secret"
	wantRun(t, "bucket create photos", exitFailure, "2 stores run on this machine", named, "-master="+other)
	if listed := wantRun(t, "bucket list "+named, exitOK); strings.Contains(listed, "photos") {
		t.Errorf("a refused command has created a bucket:\n%s", listed)
	}
	t.Setenv(masterVariable, other)
	wantRun(t, "disk list", exitOK, "DIRECTORY")
	wantRun(t, "site status", exitFailure, "no S3 gateway or filer of this store")
	t.Setenv(masterVariable, "")
	p.signal(t, syscall.SIGKILL)
	<-p.done
	wantRun(t, "key list", exitOK, "Read:photos")
}
