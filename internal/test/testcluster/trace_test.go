//go:build integration && linux

package testcluster

import (
	"net"
	"path/filepath"
	"strings"
	"testing"
)

// startTrace finds the servers through the masters, and writes to the files trace and notes.
const startTrace = `sed 's/ -s3=.*//' weed > found; sh found trace > trace 2> notes & trap "kill $!; cat notes trace" EXIT
eventually grep -q tracing notes
shows() { timeout 20 sh -c 'until grep -qE -- "$0" trace; do sleep 0.1; done' "$1"; }`

func TestTraceSaysWhy(t *testing.T) {
	t.Parallel()
	filer := FreeAddr(t)
	_, port, _ := net.SplitHostPort(filer)
	r, s3 := withStore(t, "docs/guide/keys.md", []string{"-filer", "-filer.port=" + port})
	r.write("deny.json", `{"Statement":[{"Sid":"KeepOut","Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/private/*"}]}`)
	r.write("block.xml", "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>")
	r.run("", limitedKey, keyWorks(s3), "( "+firstKey+"; signed 204 -X PUT -T deny.json '"+s3+"/photos?policy=' )", startTrace,
		"eventually grep -q 'tracing .*:"+port+"' notes", "eventually grep -q 'tracing .*:"+portOf(s3[len("http://"):])+"' notes",
		// Where the time goes: a volume server stores and sends this object, and its client pauses.
		"head -c 3000000 /dev/zero > big; signed 200 -T big "+s3+"/photos/big; signed 200 "+s3+"/photos/big",
		`shows 's3 200 app PutObject /photos/big .*blobs (0\.[1-9]|[1-9])'; shows 's3 200 app GetObject /photos/big .*blobs (0\.[1-9]|[1-9])'`,
		"(head -c 200000 big; sleep 1; echo b) | status 201 -T - http://"+filer+"/slow.txt", `shows 'filer 201 .* PUT /slow.txt .*client [0-9]{2,}'`,
		// Refusals.
		"eventually signed 403 "+s3+"/photos/private/a", `shows 'statement 1 \("KeepOut"\) of the bucket.s policy denies it'`,
		"status 403 "+s3+"/photos/a%1B%5B2J%0Ab", `shows '403 anonymous GetObject /photos/a.u001b\[2J.u000ab'; shows 'no statement and no right'`,
		"AWS_SECRET_ACCESS_KEY=wrong signed 403 -H 'x-amz-meta-a: TOPSECRET' '"+s3+"/photos/big?token=TOPSECRET'",
		`shows '403 app\? GetObject'; shows 'secret key is wrong'; shows '\| x-amz-meta-a:\[hidden\]'`,
		"AWS_ACCESS_KEY_ID=TOPSECRET signed 403 "+s3+"/photos/big", "shows 'knows no such access key'",
		"( "+firstKey+"; weed shell -c 's3.bucket.create site; s3.bucket.access -public site'; signed 200 -T block.xml '"+s3+"/site?publicAccessBlock=' )",
		"eventually status 403 "+s3+"/site/a", "shows 'public access block .RestrictPublicBuckets. refuses it'",
		// Only administrators may trace, also in this open cluster. Without the header, the path is a bucket's.
		"for at in "+s3+" http://"+filer+`; do status 401 -m 9 -H Weed-Trace:1 $at/.weed/trace
		   status 403 -m 9 -H Weed-Trace:1 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" $at/.weed/trace; done`,
		`WEED_SECRET_FILE= WEED_ACCESS_KEY=$AWS_ACCESS_KEY_ID WEED_SECRET_KEY=$AWS_SECRET_ACCESS_KEY weed trace 2>&1 | grep 'app may not trace'`,
		"( "+firstKey+`; WEED_SECRET_FILE= WEED_ACCESS_KEY=$AWS_ACCESS_KEY_ID WEED_SECRET_KEY=$AWS_SECRET_ACCESS_KEY eventually weed trace -for=1s )`,
		`weed shell -c "s3.key.disable $AWS_ACCESS_KEY_ID"`, "eventually signed 403 "+s3+"/photos/big", "shows 'is disabled'",
		`[ "$(grep -cE "TOPSECRET|$AWS_SECRET_ACCESS_KEY|[0-9a-f]{64}" trace)" = 0 ]`)
}

func taskSomethingIsWrong(t *testing.T, page string) {
	r, s3 := withStore(t, page, nil, "-for=10s", "-for=3s", "-slower=500ms", "-slower=1us", "./weed health", Binary(t)+" health")
	if len(r.blocks) != 10 {
		t.Fatalf("%d commands", len(r.blocks))
	}
	// Without -filer the shell would first try the default port, until the masters know the gateway.
	r.run("", `sed -i 's/ -s3=\(.*\)/& -filer=\1/' weed; sed 's/ -filer=.*//' weed > tracer; chmod +x tracer`)
	// A trace runs while two requests fail again and again.
	trace := func(block int, want string) string {
		return "traced() { " + strings.Replace(strings.TrimSpace(r.blocks[block]), "./weed", "./tracer", 1) + " | grep '" + want + "'; }; eventually traced & traces+=($!)"
	}
	r.run("no targets", limitedKey, keyWorks(s3), r.blocks[0],
		"while sleep 0.3; do status 403 "+s3+"/photos/a; AWS_SECRET_ACCESS_KEY=wrong signed 403 "+s3+"/photos/a; done & trap \"kill $!\" EXIT",
		trace(1, "no statement"), trace(2, "| host:"), trace(4, "metadata"), `for pid in "${traces[@]}"; do wait $pid; done`,
		r.blocks[3], r.blocks[5], retried(r.blocks[6]), retried(r.blocks[7]), retried(r.blocks[8]), r.blocks[9])
}

func taskTLS(t *testing.T, page string) {
	port := portOf(FreeAddr(t))
	pairs := []string{"8443", port, "s3.example.com", "localhost", "0.0.0.0", "127.0.0.1"}
	author := newReader(t, page, &Server{}, pairs...) // which makes the certificate before there is a master
	author.needs("openssl")
	author.run("", author.blocks[0])
	flags, ok := strings.CutPrefix(strings.TrimSpace(author.blocks[1]), "./weed server -dir=./data ")
	if !ok {
		t.Fatalf("the page starts the store in another way than the test: %s", author.blocks[1])
	}
	master, _ := New(t).StartServer(strings.Fields(strings.ReplaceAll(flags, "=s3.", "="+author.dir+"/s3."))...)
	r := newReader(t, page, master, pairs...)
	firstKeyFile := filepath.Join(filepath.Dir(master.Dir), "s3.first-key")
	r.run("hello weed!", "cp "+author.dir+"/s3.crt .; eventually test -s "+firstKeyFile+"; set -a; . "+firstKeyFile+"; set +a",
		"eventually signed 200 --cacert s3.crt https://localhost:"+port+"/", r.blocks[2], "status 400 http://127.0.0.1:"+port+"/healthz",
		"weed shell -s3=127.0.0.1:"+port+" -c s3.bucket.list | grep secure", "eventually weed trace -for=1s")
}

func TestConsoleTrace(t *testing.T) {
	s := startConsoleStore(t)
	const errorsPage = "/ui/trace?errors=yes"
	waitShown(t, s.m, errorsPage, "from 2 servers", s.cookie)
	Do("PUT", "http://"+s.filer+"/fine", "x")
	Do("GET", "http://"+s.filer+"/missing", "")
	Do("GET", "http://"+s.gateway+"/photos/%3Cscript%3E%E2%80%AE", "")
	waitShown(t, s.m, errorsPage, "/missing", s.cookie)
	page := waitShown(t, s.m, errorsPage, "no statement and no right", s.cookie)
	if !strings.Contains(page, `/photos/&lt;script&gt;\u202e`) || strings.Contains(page, "<script>") || strings.Contains(page, "/fine") {
		t.Error(page)
	}
	if page := string(Do("GET", s.m.URL(errorsPage), "").Body); strings.Contains(page, "/missing") {
		t.Errorf("without a login: %s", page)
	}
}
