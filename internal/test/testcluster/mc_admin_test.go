//go:build integration

package testcluster

import (
	"path/filepath"
	"strings"
	"testing"

	"weed/internal/test/miniotest"
)

// TestMcAdmin runs what setup scripts run, with the real mc. Each line is a command, and a text that it prints. A line with ! must fail.
func TestMcAdmin(t *testing.T) {
	t.Parallel()
	miniotest.Program(t, "mc")
	addr, master := startS3Store(t)
	store := startedStore{master: master, secretFile: filepath.Join(filepath.Dir(master.Dir), "cluster.secret")}
	WaitFor(t, "the store is ready", func() error { return Do("GET", "http://"+addr+"/readyz", "").Want(200) })
	admin := miniotest.NewClient(t, "http://"+addr, "TESTER", "secret")
	files := strings.NewReplacer("POLICY", admin.File(string(iamPolicy("Allow * photos/*"))), "NARROW", admin.File(string(iamPolicy("Allow GetObject photos/*"))),
		"LDAP", admin.File(string(iamPolicy("Allow * photos/${ldap:user}/*"))))
	run := func(who *miniotest.Client, script string) {
		t.Helper()
		for line := range strings.Lines(strings.TrimSpace(script)) {
			line, fails := strings.CutPrefix(strings.TrimSpace(line), "!")
			command, want, _ := strings.Cut(line, " => ")
			if out, err := who.Try(strings.Fields(files.Replace(command))...); (err != nil) != fails || !strings.Contains(out, want) {
				t.Errorf("mc %s: %v\n%s", line, err, out)
			}
		}
	}
	run(admin, `
		mb store/photos
		admin user add store alice first-secret
		admin user add store alice alice-secret
		admin policy create store photos POLICY
		! admin policy create store ldap LDAP => ldap:user
		admin policy attach store photos --user alice
		admin policy attach store photos --user alice
		admin group add store staff alice
		admin policy attach store readonly --group staff
		admin user ls store => photos
		admin user info store alice => staff
		admin group ls store => staff
		admin group info store staff => readonly
		admin policy ls store => readwrite
		admin policy info store photos => arn:aws:s3:::photos/*
		! admin policy rm store photos => user alice has this policy
		admin user svcacct add store alice --access-key plain --secret-key plain-secret --name app => plain-secret
		admin accesskey create store --expiry-duration 24h => Secret Key`)
	if err := store.shell(t, "user.key -accessKey=chosen -secretKey=chosen-secret alice", "AWS_ACCESS_KEY_ID=chosen AWS_SECRET_ACCESS_KEY=chosen-secret"); err != nil {
		t.Fatal(err)
	}
	run(admin, `
		admin accesskey create store alice --access-key narrow --secret-key narrow-secret --policy NARROW --name viewer
		admin user svcacct ls store alice => chosen
		admin user svcacct info store narrow => viewer
		admin accesskey ls store => narrow`)
	alice := miniotest.NewClient(t, admin.Endpoint, "alice", "alice-secret")
	run(alice, `
		cp POLICY store/photos/a
		ls store/photos => a
		! admin user ls store => the action Admin`)
	run(miniotest.NewClient(t, admin.Endpoint, "narrow", "narrow-secret"), `
		cat store/photos/a => Statement
		! cp POLICY store/photos/b => Insufficient permissions`)
	run(admin, `
		admin info store => 1 Bucket, 1 Object
		quota set store/photos --size 1MiB
		quota info store/photos => hard quota of 1.0 MiB
		quota clear store/photos
		! quota info store/none => does not exist
		admin user disable store alice`)
	run(alice, "! cat store/photos/a")

	// A service account of a key ends with that key.
	shell := func(script, want string) {
		t.Helper()
		if err := store.shell(t, script, want); err != nil {
			t.Fatal(err)
		}
	}
	shell("s3.key.create -accessKey=ops -secretKey=ops-secret ops; s3.key.create -accessKey=spare -secretKey=ops-secret ops", "")
	ops := miniotest.NewClient(t, admin.Endpoint, "ops", "ops-secret")
	WaitFor(t, "the key is known", func() error { _, err := ops.Try("ls", "store"); return err })
	run(ops, "admin accesskey create store --access-key derived --secret-key derived-secret")
	shell("s3.key.list", "ends with ops")
	shell("s3.key.list -withoutParent", "spare")
	shell("s3.key.delete -yes ops", "still work: spare\n")
	run(admin, "! admin user svcacct info store derived => does not exist")
	run(admin, `
		admin user enable store alice
		admin policy detach store photos --user alice
		admin policy rm store photos
		admin user svcacct rm store plain
		admin accesskey rm store narrow
		admin group rm store staff alice
		admin group rm store staff
		admin user rm store alice
		! admin user info store alice => does not exist
		! admin config get store region => weed shell
		! admin heal store => weed shell
		! admin logs store => weed shell
		! admin trace store => weed trace`)
}
