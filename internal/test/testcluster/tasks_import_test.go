//go:build integration && linux

package testcluster

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/miniotest"
	"weed/internal/test/testproc"
)

const importPage = "docs/tasks/from-minio.md"

// withImport is withStore for the page about the import. The reader's key is that of the source, whose URL is in $OLD. weed's is in $NEW.
func withImport(t *testing.T, source, accessKey, secret string) *reader {
	t.Helper()
	r, s3 := withStore(t, importPage, nil, "http://old:9000", source, "-secretFile=cluster.secret", "")
	script, err := filepath.Abs("testdata/s3/imported.py")
	if err != nil {
		t.Fatal(err)
	}
	r.env = append(r.env, "OLD="+source, "NEW="+s3, "AWS_ACCESS_KEY_ID="+accessKey, "AWS_SECRET_ACCESS_KEY="+secret)
	r.write("client", "#!/bin/sh\nexec python "+script+" \"$@\"\n")
	r.run("", `sed -i 's/ -s3=.*//' weed`) // only the shell has that flag
	return r
}

func taskFromMinIO(t *testing.T, _ string) {
	old := miniotest.Start(t)
	r := withImport(t, old.Endpoint, old.AccessKey, old.SecretKey)
	r.run("", "client fill $OLD")
	const store = miniotest.Alias
	old.MC("admin", "user", "add", store, "app", "app-secret-1")
	old.MC("admin", "policy", "attach", store, "readwrite", "diagnostics", "writeonly", "--user=app") // MinIO exports these in a new order each time
	old.MC("quota", "set", store+"/vault", "--size=1KiB")                                             // less than it holds
	old.MC("ilm", "rule", "add", store+"/history", "--expire-days=90", "--expire-all-object-versions")
	const app = "export AWS_ACCESS_KEY_ID=app AWS_SECRET_ACCESS_KEY=app-secret-1"

	r.run("A lock in compliance mode comes with", r.blocks[0], "( "+firstKey+"; eventually signed 404 $NEW/photos )")
	// The rate keeps a run in the middle of an object until it is killed.
	r.run("", "client churn $OLD & writer=$!; trap 'touch stop; wait' EXIT",
		"for bucket in photos vault; do", "weed import -from=$OLD -bucket=$bucket -rate=300kB & run=$!",
		"( "+firstKey+`; eventually sh -c "curl -s --aws-sigv4 aws:amz:us-east-1:s3 -u $AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY $NEW/$bucket?uploads= | grep -q UploadId" )`,
		"kill -9 $run", "done", r.blocks[1], r.blocks[1], "touch stop; wait $writer", r.blocks[1])
	r.run("is being imported", app, "eventually signed 200 $NEW/photos/a.txt", "signed 403 -X DELETE $NEW/photos/a.txt",
		"aws --endpoint-url=$NEW s3 cp - s3://photos/new </dev/null 2>&1 | cat")

	r.run("changed 3 and removed 1", "client change $OLD", r.blocks[1])
	r.run("Copied 0 versions with 0 B, changed 0 and removed 0", r.blocks[1])
	r.run("Copied 5 versions", `old() { aws --endpoint-url=$OLD s3 "$@"; }`, "for key in r r/s r/s; do echo $key | old cp - s3://history/$key; done",
		"old rm s3://history/r/s", strings.Replace(r.blocks[4], "/mnt/drive1", old.Drive, 1))
	r.run("Copied 0 versions with 0 B, changed 0 and removed 0", "weed import -from=$OLD -drives="+old.Drive)
	r.run("no bucket was opened", "if "+strings.TrimSpace(r.blocks[2])+" -drives="+old.Drive+"; then exit 1; fi", `grep 'differs: bucket "history": left out: its lifecycle rule' report.txt`,
		"grep 'note: policy readwrite: allows less' report.txt", "test $(grep -c -v ^note: report.txt) = 1",
		app, "signed 403 -X PUT -d x $NEW/photos/new")
	r.run("The import has finished", strings.TrimSpace(r.blocks[3])+" -drives="+old.Drive)

	r.run("all answers are the same", app, "client compare $OLD $NEW photos empty mixed vault contracts history")
	r.run("has finished before", "weed import -from=$OLD -finish", app, "signed 404 $NEW/history/r/s", "signed 200 $NEW/photos/r/s", "status 200 $NEW/photos/a.txt", "status 403 $NEW/photos/film",
		"signed 200 -X PUT -d x $NEW/photos/new", "signed 403 -X PUT -d x $NEW/vault/over-quota",
		"version() { aws --endpoint-url=$NEW s3api head-object --bucket contracts --key $1 --query VersionId --output text; }",
		"signed 403 -X DELETE $NEW/contracts/signed?versionId=$(version signed)", "signed 204 -X DELETE $NEW/contracts/free?versionId=$(version free)",
		"signed 200 -X PUT -H x-amz-copy-source:contracts/signed?versionId=$(version signed) $NEW/photos/copy",
		"! curl -s --aws-sigv4 aws:amz:us-east-1:s3 -u app:app-secret-1 $NEW/photos?uploads= | grep UploadId", "weed shell -c fs.verify")
}

// startSource runs another S3 server until the test ends.
func startSource(t *testing.T, addr, dir string, env []string, command ...string) {
	t.Helper()
	log, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = log.Close() }()
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Dir, cmd.Env, cmd.Stdout, cmd.Stderr = dir, append([]string{"HOME=" + dir}, env...), log, log
	p, err := testproc.Start(cmd)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Kill)
	WaitFor(t, "the source listens", func() error { return Do(http.MethodGet, "http://"+addr, "").Want(http.StatusForbidden) })
}

// importAndCompare imports the buckets of a source without users, and compares both sides with one key.
func importAndCompare(r *reader, buckets string) {
	r.run("all answers are the same", "client simple $OLD", r.blocks[1], r.blocks[2],
		`weed shell -c "s3.key.create -accessKey=$AWS_ACCESS_KEY_ID -secretKey=$AWS_SECRET_ACCESS_KEY -actions=Admin same"`,
		"eventually signed 200 $NEW/photos/a.txt", "client compare $OLD $NEW "+buckets)
}

func TestImportFromGarage(t *testing.T) {
	t.Parallel()
	garage, dir, addr := miniotest.Program(t, "garage"), t.TempDir(), FreeAddr(t)
	key, secret, config := "GK"+strings.Repeat("ab", 12), strings.Repeat("cd", 32), filepath.Join(dir, "garage.toml")
	text := fmt.Sprintf("metadata_dir = 'meta'\ndata_dir = 'data'\nreplication_factor = 1\nrpc_bind_addr = '%s'\nrpc_public_addr = '%[1]s'\nrpc_secret = '%s'\n"+
		"[s3_api]\napi_bind_addr = '%s'\ns3_region = 'garage'\n", FreeAddr(t), secret, addr)
	if err := os.WriteFile(config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	startSource(t, addr, dir, nil, garage, "-c", config, "server")
	r := withImport(t, "http://"+addr, key, secret)
	r.env = append(r.env, "SOURCE_REGION=garage") // the import has to find that out
	r.run("", "cd "+dir, "garage() { "+garage+" -c "+config+` "$@"; }`, "garage layout assign -z a -c 1G $(garage node id -q | cut -d@ -f1)",
		"garage layout apply --version 1", "garage key import --yes "+key+" "+secret, "garage bucket create photos",
		"garage bucket allow --read --write --owner photos --key "+key)
	importAndCompare(r, "photos")
}

func TestImportFromSeaweedFS(t *testing.T) {
	t.Parallel()
	dir, addr := t.TempDir(), FreeAddr(t)
	portOf := func(addr string) string { _, port, _ := net.SplitHostPort(addr); return port }
	command := []string{miniotest.Program(t, "weed"), "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-volume.max=100",
		"-master.volumeSizeLimitMB=64", "-filer.localSocket=" + dir + "/filer.sock", "-s3.localSocket=" + dir + "/s3.sock", "-s3", "-s3.port=" + portOf(addr), "-s3.port.iceberg=0"}
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		command = append(command, "-"+flag+"="+portOf(FreeAddr(t)))
	}
	startSource(t, addr, dir, []string{"AWS_ACCESS_KEY_ID=seaweed", "AWS_SECRET_ACCESS_KEY=seaweed-secret"}, command...)
	r := withImport(t, "http://"+addr, "seaweed", "seaweed-secret")
	r.run("", "eventually signed 200 -X PUT $OLD/photos", "eventually signed 200 -X PUT -d x $OLD/photos/a.txt")
	importAndCompare(r, "photos history")
}
