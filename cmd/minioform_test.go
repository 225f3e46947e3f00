package cmd

import (
	"path/filepath"
	"strings"
	"testing"

	"weed/cmd/internal/node"
	"weed/cmd/internal/settings"
	"weed/internal/test/testfiles"
)

func TestMinIOFormWidensNoSetting(t *testing.T) {
	dir := t.TempDir()
	testfiles.Write(t, filepath.Join(dir, "weed.toml"), []byte(`"ip.bind" = "127.0.0.3"`))
	for _, c := range []struct{ flags, variables, want string }{ // want: the hosts of S3 and of the master, and the origins of S3
		{"", "", "0.0.0.0 0.0.0.0 *"},
		{"-ip.bind=127.0.0.1", "", "127.0.0.1 127.0.0.1 *"},
		{"-v 1 --ip.bind 127.0.0.1 --address :9000 --console-address 0.0.0.0:9001", "", "127.0.0.1 127.0.0.1 *"},
		{"", "WEED_IP_BIND=127.0.0.1", "127.0.0.1 127.0.0.1 *"},
		{"-ip=127.0.0.2", "", "127.0.0.2 127.0.0.2 *"},
		{"-ip=127.0.0.2 -ip.bind=0.0.0.0", "", "0.0.0.0 0.0.0.0 *"},
		{"-configFile=weed.toml", "", "127.0.0.3 127.0.0.3 *"},
		{"", "WEED_S3_IP_BIND=127.0.0.1", "127.0.0.1 0.0.0.0 *"},
		{"--address 127.0.0.4:9000", "WEED_IP=127.0.0.1", "127.0.0.4 127.0.0.1 *"},
		{"", "MINIO_BROWSER=off WEED_IP=192.0.2.1", "192.0.2.1 127.0.0.1 *"},
		{"-ip=192.0.2.1 -ip.bind=0.0.0.0", "MINIO_BROWSER=off", "0.0.0.0 127.0.0.1 *"},
		{"--console-address [::1]:9001", "WEED_IP_BIND=0.0.0.0", "0.0.0.0 ::1 *"},
		{"--console-address 192.0.2.2:9001", "WEED_IP=192.0.2.1", "192.0.2.1 192.0.2.2 *"},
		{"--address 127.0.0.1:9000", "WEED_IP=192.0.2.1", "127.0.0.1 127.0.0.1 *"},
		{"--address 127.0.0.1:9000 -ip=192.0.2.1", "", "127.0.0.1 192.0.2.1 *"},
		{"-ip=127.0.0.2 -peers=127.0.0.2,127.0.0.3,127.0.0.4", "MINIO_BROWSER=off", "127.0.0.2 127.0.0.2 *"},
		{"-ip=192.0.2.1 -peers=192.0.2.1,192.0.2.2,192.0.2.3", "MINIO_BROWSER=off", "192.0.2.1 192.0.2.1 *"},
		{"-allowedOrigins=http://a", "", "0.0.0.0 0.0.0.0 "},
		{"", "WEED_S3_ALLOWED_ORIGINS=http://a", "0.0.0.0 0.0.0.0 http://a"},
	} {
		p := settings.Process{Dir: dir, Environment: strings.Fields(c.variables)}
		line, err := translateMinIO(newRoot(), strings.Fields("server ./data "+c.flags), p)
		if err != nil {
			t.Fatal(err)
		}
		command, err := readServerLine(line.Args, p)
		if err != nil {
			t.Fatal(err)
		}
		flags := command.Flags()
		got := node.HostOf(flags, flags.Lookup("s3.port")) + " " + node.HostOf(flags, flags.Lookup("master.port")) + " " + flags.Lookup("s3.allowedOrigins").Value.String()
		if got != c.want {
			t.Errorf("%s %s: %q, want %q", c.variables, c.flags, got, c.want)
		}
	}
}

func TestMistypedCommandStartsNoStore(t *testing.T) {
	p := settings.Process{Dir: t.TempDir()}
	testfiles.Write(t, filepath.Join(p.Dir, "backup/file"), nil)
	for word, advice := range map[string]string{"status": `"weed status"`, "help": `"weed help server"`, "stauts": `"weed status"`,
		"./status": "", "static": "", "state": "", "backup": "", "data": "", "restore --console-address :9001": "", "status --json": `"weed status"`} {
		_, err := translateMinIO(newRoot(), strings.Fields("server "+word), p)
		if (err != nil) != (advice != "") || err != nil && !strings.Contains(err.Error(), advice) {
			t.Errorf("weed server %s: %v", word, err)
		}
	}
}

func TestUnusedDefaultBucketsAreReported(t *testing.T) {
	t.Setenv("MINIO_DEFAULT_BUCKETS", "one:public,two")
	for line, want := range map[string]bool{"server -dir=/data -s3": true, "server -s3 -s3.buckets=one": false, "server /data": false, "health": false} {
		var notes strings.Builder
		_, _, err := normalise(newRoot(), strings.Fields(line), &notes)
		if err != nil || strings.Contains(notes.String(), "Or add -s3.buckets=one,two") != want {
			t.Errorf("weed %s: %q, %v", line, notes.String(), err)
		}
	}
}

func TestTwoDisksGetAdvice(t *testing.T) {
	if code, _, stderr := execute(t, "server -disks="+t.TempDir()+"/d{1...2}"); code != exitFailure || !strings.Contains(stderr, "give the mirror to -dir") {
		t.Errorf("exit code %d: %s", code, stderr)
	}
}

func TestNarrowedAddressIsReported(t *testing.T) {
	for flags, want := range map[string]bool{"-ip=192.0.2.1": true, "-ip=192.0.2.1 -ip.bind=0.0.0.0": false, "": false} {
		line, err := translateMinIO(newRoot(), strings.Fields("server ./data --address 0.0.0.0:9000 "+flags), settings.Process{Dir: t.TempDir()})
		if err != nil || strings.Contains(strings.Join(line.Notes, "\n"), "give -ip.bind=0.0.0.0") != want {
			t.Errorf("%s: %+v, %v", flags, line, err)
		}
	}
}
