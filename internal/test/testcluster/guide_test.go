//go:build integration && linux

package testcluster

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/freeport"
	"weed/internal/test/need"
)

// A host is a machine on which a reader follows the guide. Its commands get no flags, and can find only the server of this host.
type host struct {
	*reader
	master, s3 string
	ports      []string // the flags that keep the server away from the default ports
	wrap       []string
	pairs      []string
	server     *Process
}

func newHost(t *testing.T, page string) *host {
	t.Helper()
	h := &host{reader: newReader(t, page, &Server{}), master: fmt.Sprint("127.0.0.1:", freeport.Ports(t, 4)), s3: FreeAddr(t)}
	sockets, err := os.MkdirTemp("", "") //nolint:usetesting // the path of a socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(sockets) })
	h.env, h.wrap = append(h.env, "WEED_RUNTIME_DIR="+sockets), []string{"env", "WEED_RUNTIME_DIR=" + sockets}
	h.ports = []string{"-master.port=" + portOf(h.master), "-s3.port=" + portOf(h.s3), fmt.Sprint("-volume.port=", freeport.Ports(t, 4))}
	h.pairs = []string{"127.0.0.1:8333", h.s3, "10.0.0.1:9333", h.master, "10.0.0.1", "127.0.0.1", "0.0.0.0", "127.0.0.1",
		"./data", h.dir + "/data", "/data", h.dir + "/restored", "/srv/weed", h.dir, "/mnt", h.dir, "cluster.secret", h.dir + "/cluster.secret"}
	h.write("weed", fmt.Sprintf("#!/bin/sh\nexec %s \"$@\"\n", Binary(t)))
	return h
}

// block returns the first block of commands of a page that has a text.
func (h *host) block(page, text string) string {
	h.t.Helper()
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(projectFile(h.t, page), -1) {
		if strings.Contains(block[1], text) {
			return strings.NewReplacer(h.pairs...).Replace(block[1])
		}
	}
	h.t.Fatalf("%s has no commands with %q", page, text)
	return ""
}

// serve starts the server with a command of the guide.
func (h *host) serve(command string, flags ...string) {
	h.t.Helper()
	words := strings.Fields(strings.ReplaceAll(command, "'", ""))
	h.server = StartAt(h.t, Place{Wrap: h.wrap}, slices.Concat(words[1:], h.ports, []string{"-pulseSeconds=1"}, flags)...)
}

// retried repeats a block until all its commands succeed. weed status fails while a store settles.
func retried(block string) string {
	return "eventually bash -ec '" + strings.ReplaceAll(block, "'", `'\''`) + "'"
}

const firstPage = "docs/guide/start.md"

// fill waits for the store, and stores the object photos/film. The key is left in the file app.key.
func (h *host) fill() {
	h.t.Helper()
	h.run("", "eventually weed status", "eventually weed bucket create photos", "weed key create app -bucket=photos > app.key", ". ./app.key",
		"head -c 300000 /dev/urandom > film", "eventually signed 200 -T film http://"+h.s3+"/photos/film")
}

func (h *host) hasFilm() string {
	return ". ./app.key; eventually signed 200 http://" + h.s3 + "/photos/film"
}

func guideStart(t *testing.T, page string) {
	h := newHost(t, page)
	h.serve(h.block(page, "weed server"))
	h.run("All is well.", "eventually test -s data/s3.first-key", "eventually weed bucket list", retried(h.block(page, "weed status")))
	h.run("hello weed!", h.block(page, "bucket create"), keyWorks("http://"+h.s3), h.block(page, "aws s3 cp"))

	h.run("", "weed bucket website photos -publish", "weed key create boss -accessKey=boss -secretKey=boss-secret")
	console := &Server{Addr: h.master}
	waitShown(t, console, "/ui/buckets", ">website<", logInAt(t, console, "boss", "boss-secret").cookie)
}

// guideDisks also replaces a disk, with the command that weed status names.
func guideDisks(t *testing.T, page string) {
	const failure = "docs/guide/failure.md"
	h := newHost(t, page)
	h.serve(h.block(page, "weed server"), "-disks.sameDevice")
	h.fill()
	h.run("May fail  1 disk", retried("weed status | grep 'May fail  1 disk'"))

	replace := h.block(failure, "disk replace")
	h.run("", "mv disk2 dead; touch disk2", retried("weed status | grep -F 'Command: "+strings.TrimSuffix(strings.TrimSpace(replace), " -wait")+"'"))
	h.run("DEGRADED", retried("weed check | grep DEGRADED"), h.hasFilm())
	h.run("The rebuild has ended", "rm disk2; mkdir disk2", replace)
	h.run("OK: nothing is missing", retried(h.block(failure, "disk balance")), retried(h.block(failure, "weed status")))

	h.run("is drained", h.block(page, "disk drain"), h.hasFilm())
	h.run("nothing is lost", retried("weed disk forget "+h.dir+"/disk4 -yes"))
	h.run("is used again", h.block(page, "-undo"), retried(h.block(page, "disk balance")))
}

func guideNetwork(t *testing.T, page string) {
	h := newHost(t, page)
	h.serve(h.block(page, "-s3.ip.bind"))
	h.fill()
	h.server.Term()
	h.serve(h.block(page, "-closed"))
	h.run("All is well.", "cp data/cluster.secret .", retried(h.block(page, "weed status")), h.hasFilm(), "status 401 http://"+h.master+"/dir/assign")
}

func guideThreeMachines(t *testing.T, page string) {
	hosts := []*host{newHost(t, page), newHost(t, page), newHost(t, page)}
	first := hosts[0]
	first.run("", first.block(page, "weed secret"))
	for _, h := range hosts {
		h.pairs = append([]string{"10.0.0.1,10.0.0.2,10.0.0.3", first.master + "," + hosts[1].master + "," + hosts[2].master,
			"cluster.secret", first.dir + "/cluster.secret"}, h.pairs...)
		h.serve(h.block(page, "weed server"))
	}
	first.fill()
	hosts[1].run("1 machine.", retried(first.block(page, "weed status")), retried("weed status | grep ' 1 machine\\.'"), retried(first.block(page, "disk copies")))
	hosts[2].server.Kill()
	first.run("", first.hasFilm(), retried("weed status | grep ERROR"))
}

// guideBackups runs in a network of its own, because weed backup and weed restore use the default address.
func guideBackups(t *testing.T, page string) {
	h, inside := newHost(t, page), NewNetwork(t).Add().Place("9333").Wrap
	h.s3, h.ports, h.wrap = "127.0.0.1:8333", nil, append(h.wrap, inside...)
	h.write("weed", fmt.Sprintf("#!/bin/sh\nexec %s %s \"$@\"\n", strings.Join(inside, " "), Binary(t)))
	h.write("curl", fmt.Sprintf("#!/bin/sh\nexec %s %s \"$@\"\n", strings.Join(inside, " "), need.Program(t, "curl")))
	h.serve(h.block(firstPage, "weed server"), "-dir="+h.dir+"/store") // the tools would find a secret in ./data
	h.fill()
	h.run("can be restored", h.block(page, "-all"), h.block(page, "-verify"), retried("weed status | grep 'ago. To check it'"))
	h.run("photos-old", h.block(page, "-as="), "weed bucket list | grep photos-old")
	h.run("weed server -dir=", "cp store/cluster.secret .", h.block(page, "-dir="))

	// With -master the tool does not look for the secret. The failed backup is a warning.
	h.run("needs the cluster's secret", "rm cluster.secret", "weed backup -all -to=backup -master=127.0.0.1:9333 || true",
		retried("weed status && exit 1 || test $? = 1"))
}

func guideMonitoring(t *testing.T, page string) {
	h := newHost(t, page)
	h.serve(h.block(firstPage, "weed server"), "-closed")
	h.fill()
	h.run("OK: every byte of 1 file or object", retried(h.block(page, "weed status")), retried(h.block(page, "weed check")))
	h.run("", `eval "$(`+h.block(page, "key create")+`)"`, `eventually status 200 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" http://`+h.master+"/metrics")
}

// guideUpgrade restarts the same binary. TestUpgradeFromLastRelease upgrades a real release.
func guideUpgrade(t *testing.T, page string) {
	h := newHost(t, page)
	h.serve(h.block(firstPage, "weed server"))
	h.fill()
	h.run("All is well.", retried(h.block(page, "weed status")))
	h.server.Term()
	h.server.Restart()
	h.run("", h.block(page, "-synced"), h.hasFilm())
}

// guideHardware has nothing to type. It fails when the page gets a command.
func guideHardware(t *testing.T, page string) {
	if strings.Contains(projectFile(t, page), "```") {
		t.Errorf("%s has commands now: type them here", page)
	}
}

func guideStagingCopy(t *testing.T, page string) {
	h := newHost(t, page)
	h.pairs = append([]string{"/data", h.dir + "/data", "/staging", h.dir + "/staging"}, h.pairs...)
	h.serve("weed server -s3 -dir=" + h.dir + "/data")
	h.fill()
	h.server.Term()
	h.run("The copy is now the store", h.block(page, "weed detach"))
	h.server.Restart()

	staging := newHost(t, page)
	staging.serve(h.block(page, "weed server"))
	h.run("", ". ./app.key", "eventually signed 200 http://"+staging.s3+"/photos/film", "eventually signed 204 -X DELETE http://"+staging.s3+"/photos/film")
	staging.run("All is well.", retried("weed status"))
	h.run("", h.hasFilm())
}
