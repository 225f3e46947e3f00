//go:build !race && linux

package testcluster

import (
	"net"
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
	r, s3 := withStore(t, "docs/tasks/bucket-key.md", []string{"-filer", "-filer.port=" + port})
	r.write("deny.json", `{"Statement":[{"Sid":"KeepOut","Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/private/*"}]}`)
	r.run("", limitedKey, keyWorks(s3), "( "+firstKey+"; signed 204 -X PUT -T deny.json '"+s3+"/photos?policy=' )", startTrace,
		"eventually grep -q 'tracing .*:"+port+"' notes", "eventually grep -q 'tracing .*:"+portOf(s3[len("http://"):])+"' notes",
		// Where the time goes: a volume server stores and sends this object, and its client pauses.
		"head -c 3000000 /dev/zero > big; signed 200 -T big "+s3+"/photos/big; signed 200 "+s3+"/photos/big",
		`shows 's3 200 app PutObject /photos/big .*blobs (0\.[1-9]|[1-9])'; shows 's3 200 app GetObject /photos/big .*blobs (0\.[1-9]|[1-9])'`,
		"(echo a; sleep 1; echo b) | status 201 -T - http://"+filer+"/slow.txt", `shows 'filer 201 .* PUT /slow.txt .*client [0-9]{2,}'`,
		// Refusals.
		"eventually signed 403 "+s3+"/photos/private/a", `shows 'statement 1 \("KeepOut"\) of the bucket.s policy denies it'`,
		"status 403 "+s3+"/photos/a%1B%5B2J%0Ab", `shows '403 anonymous GetObject /photos/a.u001b\[2J.u000ab'; shows 'no statement and no right'`,
		"AWS_SECRET_ACCESS_KEY=wrong signed 403 -H 'x-amz-meta-a: TOPSECRET' '"+s3+"/photos/big?token=TOPSECRET'",
		`shows '403 app\? GetObject'; shows 'secret key is wrong'; shows '\| x-amz-meta-a:\[hidden\]'`,
		"AWS_ACCESS_KEY_ID=TOPSECRET signed 403 "+s3+"/photos/big", "shows 'knows no such access key'",
		// Only administrators may trace, also in this open cluster. Without the header, the path is a bucket's.
		"for at in "+s3+" http://"+filer+`; do status 401 -m 9 -H Weed-Trace:1 $at/.weed/trace
		   status 403 -m 9 -H Weed-Trace:1 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" $at/.weed/trace; done`,
		`WEED_SECRET_FILE= WEED_ACCESS_KEY=$AWS_ACCESS_KEY_ID WEED_SECRET_KEY=$AWS_SECRET_ACCESS_KEY weed trace 2>&1 | grep 'app may not trace'`,
		"( "+firstKey+`; WEED_SECRET_FILE= WEED_ACCESS_KEY=$AWS_ACCESS_KEY_ID WEED_SECRET_KEY=$AWS_SECRET_ACCESS_KEY weed trace -for=2s )`,
		`weed shell -c "s3.key.disable $AWS_ACCESS_KEY_ID"`, "eventually signed 403 "+s3+"/photos/big", "shows 'is disabled'",
		`[ "$(grep -cE "TOPSECRET|$AWS_SECRET_ACCESS_KEY|[0-9a-f]{64}" trace)" = 0 ]`)
}
