//go:build integration && linux

package testcluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/need"
)

// taskWebsite follows the page, and lets a browser visit the site. The browser also tries the console from a site on the console's host.
func taskWebsite(t *testing.T, page string) {
	port := portOf(FreeAddr(t))
	r, s3 := withStore(t, page, []string{"-s3.website.port=" + port}, "8334", port)
	if !strings.Contains(r.blocks[0], " -s3 -s3.website.port="+port+"\n") || strings.Count(r.blocks[1], "\n") != 3 {
		t.Fatalf("the page has other flags than the test, or not three commands: %q", r.blocks)
	}
	here, err := filepath.Abs("testdata/website")
	if err != nil {
		t.Fatal(err)
	}
	site := "http://blog.localhost:" + port
	r.env = append(r.env, "SITE="+site, "AWS_DEFAULT_REGION=us-east-1")
	r.run("is not a website.\n", firstKey, "cp -r "+here+"/public .", "eventually signed 200 "+s3+"/", "weed shell -c 's3.bucket.create early'",
		"weed shell -c 's3.bucket.website early'")
	r.run("blog is a website at "+site+"/\n", firstKey, r.blocks[1])
	r.run("", startTrace, "eventually grep -q tracing notes", "status 404 $SITE/none", "shows 'website 404 anonymous GET /blog/none'",
		"status 200 $SITE/", "shows 'website 200 anonymous GET /blog/index.html'", "status 403 "+s3+"/blog/",
		firstKey, `curl -fs -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" `+s3+`/metrics | grep 'weed_request_seconds_count{kind="read",server="website"} 2'`)

	t.Run("browser", func(t *testing.T) {
		modules := need.Cached(t, "browser/node_modules")
		visitor := *r
		visitor.t, visitor.env = t, slices.Concat(r.env, []string{"NODE_PATH=" + modules, "CHROMIUM=" + need.Program(t, "chromium"), "TMPDIR=" + os.TempDir()})
		visitor.run("", firstKey, "weed shell -c 's3.bucket.create store.test; s3.bucket.create other'", "signed 200 -T public/404.html -H 'Content-Type: text/html' "+s3+"/store.test/index.html",
			"weed shell -c 's3.bucket.website -publish store.test'", `export VISITOR="$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY"`,
			`eval "$(weed shell -c 's3.key.create -actions=Admin:blog author')"`, "eventually signed 200 "+s3+"/blog/",
			`AUTHOR="$AWS_ACCESS_KEY_ID $AWS_SECRET_ACCESS_KEY" node `+here+"/browse.js "+port+` "$(grep -o 'master=[^ ]*' weed | cut -d: -f2)"`)
	})

	r.run("<h1>Home", r.blocks[2], "status 200 $SITE/users/7", "curl -f $SITE/users/7")
	r.run("", r.blocks[3], "status 404 $SITE/", "status 403 "+s3+"/blog/index.html")
}
