package cmd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/internal/test/freeport"
	"weed/internal/test/testfiles"
)

// TestCommandLines takes command lines of the documentation through normalisation and pflag.
func TestCommandLines(t *testing.T) {
	for _, c := range []struct{ line, command, want string }{
		{"-v=3 master -port=9333 -mdir=./m1", "master", "v=3 port=9333 mdir=./m1"},
		{"master --port 9333", "master", "port=9333"},
		{"volume -port 8081 -dir=./v1,./v1b -max=7,3 -master=localhost:9333 -dataCenter=dc1 -rack=r1", "volume",
			"port=8081 dir=./v1,./v1b max=7,3 master=localhost:9333 dataCenter=dc1 rack=r1"},
		{"-logtostderr -vmodule=volume=4 volume -read.redirect=false", "volume", "logtostderr=true vmodule=volume=4 read.redirect=false"},
		{"-v=3 master -port=9334 -mdir=./m2 -peers=localhost:9333,localhost:9334 -defaultReplication=100", "master",
			"v=3 port=9334 peers=localhost:9333,localhost:9334 defaultReplication=100"},
		{"-v=3 volume -port=8081 -dir=./v1 -master=localhost:9333 -dataCenter=dc1", "volume", "v=3 port=8081 master=localhost:9333"},
		{"server -dir=./data -master.port=9400 -volume.max 0 -ip.bind 0.0.0.0", "server", "dir=./data master.port=9400 volume.max=0 ip.bind=0.0.0.0"},
		{"volume -minFreeSpacePercent 5 -fsync never -v 4", "volume", "minFreeSpacePercent=5 fsync=never v=4"},
	} {
		command, args, err := cli.Normalise(newRoot(), strings.Fields(c.line))
		if err != nil || command.Name() != c.command {
			t.Errorf("%q: command %s, error %v", c.line, command.Name(), err)
			continue
		}
		// The flags are parsed as strings, so that glog's are left alone.
		flags, values := pflag.NewFlagSet("", pflag.ContinueOnError), make(map[string]string)
		for _, name := range cli.FlagNames(command) {
			flags.Var(anything{name, values}, name, "")
		}
		if err := flags.Parse(args); err != nil || flags.NArg() != 1 {
			t.Errorf("%q: %v, arguments %q", c.line, err, flags.Args())
		}
		for pair := range strings.FieldsSeq(c.want) {
			if name, want, _ := strings.Cut(pair, "="); values[name] != want {
				t.Errorf("%q: -%s is %q, want %q", c.line, name, values[name], want)
			}
		}
	}
}

// TestBadValues runs servers with values that they must refuse before they touch anything.
func TestBadValues(t *testing.T) {
	t.Chdir(t.TempDir()) // where a server that starts nevertheless would put its data
	testfiles.Write(t, "file", nil)
	// A store may run on this machine. The errors would then name its ports too.
	port, ports := fmt.Sprint(" -port=", freeport.Port(t)), fmt.Sprint(" -master.port=", freeport.Port(t), " -volume.port=", freeport.Port(t))
	for _, c := range []struct{ line, want string }{
		{"master -port=0", "weed master: -port: 0 is not a port: give 1 to 65535"},
		{"master -port=x", "weed master: -port: \"x\" is not a whole number"},
		{"master -port=99999999999999999999", "weed master: -port: \"99999999999999999999\" is not a whole number"},
		{"master -ip=0.0.0.0", "weed master: -ip: 0.0.0.0 is an address to listen on"},
		{"master -ip=198.51.100.1", "weed master: -ip: 198.51.100.1 is not an address of this machine, which has "},
		{"filer -ip=127.0.0.1 -ip.bind=198.51.100.1", "weed filer: -ip.bind: 198.51.100.1 is not an address of this machine, which has "},
		{"server -filer -ip=198.51.100.1", "weed server: -ip: 198.51.100.1 is not an address of this machine, which has "},
		{"master -ip.bind=localhost:1", "weed master: -ip.bind: \"localhost:1\" is neither"},
		{"master -mdir=", "weed master: -mdir: a directory is needed"},
		{"master -volumeSizeLimitMB=30GB", "weed master: -volumeSizeLimitMB: \"30GB\" is not a whole number"},
		{"master -volumeSizeLimitMB=32001", "weed master: -volumeSizeLimitMB: 32001 is not a size in MB from 1 to 32000"},
		{"master -defaultReplication=1000", "weed master: -defaultReplication: malformed replication"},
		{"master -defaultReplication=-1", "weed master: -defaultReplication: malformed replication"},
		{"master -repairDelay=soon", "weed master: -repairDelay: \"soon\" is not a duration"},
		{"master -repairDelay=0s", "weed master: -repairDelay: 0s is too short: give more than 0"},
		{"master -garbageThreshold=0", "weed master: -garbageThreshold: 0 is not a share above 0 and up to 1"},
		{"master -garbageThreshold=1.5", "weed master: -garbageThreshold: 1.5 is not a share above 0 and up to 1"},
		{"master -peers=localhost", "weed master: -peers: \"localhost\" is not a host:port"},
		{"master -pulseSeconds=0", "weed master: -pulseSeconds: 0 is not a number of seconds"},
		{"master -idleTimeout=-5", "weed master: -idleTimeout: -5 is not a number of seconds"},
		{"master -whiteList=10.0.0.0/99", "weed master: -whiteList: \"10.0.0.0/99\" is neither"},
		{"volume -port 70000", "weed volume: -port: 70000 is not a port"},
		{"volume -dir=", "weed volume: -dir: a directory is needed"},
		{"volume -dir=a,file" + port, "weed volume: -dir: file is a file, not a directory\n"},
		{"volume -dir=file/a" + port, "weed volume: -dir: file/a can't be created: file is a file, not a directory\n"},
		{"master -mdir=file" + port, "weed master: -mdir: file is a file, not a directory\n"},
		{"filer -dir=file" + port, "weed filer: -dir: file is a file, not a directory\n"},
		{"server -dir=file" + ports, "weed server: -dir: file is a file, not a directory\n"},
		{"server -filer -master.mdir=file -filer.dir=file/b", "weed server: -filer.dir: file/b can't be created: file is a file, not a directory; -master.mdir: file is"},
		{"server -dir=", "weed server: -dir: a directory is needed\n"},
		{"volume -dir=a,b,./a", "weed volume: -dir: \"./a\" is in the list twice"},
		{"volume -dir=a,b,c -max=7,3", "weed volume: -max: \"7,3\" has 2 numbers for 3 directories"},
		{"volume -dir=a -max=7,3", "weed volume: -max: \"7,3\" has 2 numbers for 1 directories"},
		{"volume -max=", "weed volume: -max: a number of volumes is needed: 0 chooses by disk space\n"},
		{"server -volume.max=,", "weed server: -volume.max: a number of volumes is needed"},
		{"volume -max=-1", "weed volume: -max: \"-1\" is not a number of volumes"},
		{"volume -max=lots", "weed volume: -max: \"lots\" is not a number of volumes"},
		{"volume -master=", "weed volume: -master: at least one master is needed"},
		{"volume -master=http://localhost:9333", "weed volume: -master: \"http://localhost:9333\" is not a host:port"},
		{"volume -publicUrl=ftp://x", "weed volume: -publicUrl: \"ftp://x\" is not an address: the scheme must be http or https"},
		{"volume -dataCenter=", "weed volume: -dataCenter: \"\" is not a name"},
		{"volume -rack=a/b", "weed volume: -rack: \"a/b\" is not a name"},
		{"volume -fsync=sometimes", "weed volume: -fsync: malformed fsync policy \"sometimes\""},
		{"volume -index=btree", "weed volume: -index: \"btree\" is not a kind of index: memory is the only one"},
		{"volume -fileSizeLimitMB=4096", "weed volume: -fileSizeLimitMB: 4096 is not a size in MB from 1 to 2047"},
		{"volume -fileSizeLimitMB=512 -concurrentUploadLimitMB=256", "weed volume: -concurrentUploadLimitMB: 256 MB can't hold one file of -fileSizeLimitMB, 512 MB"},
		{"volume -minFreeSpace=10Gigs", "weed volume: -minFreeSpace: \"10Gigs\" is neither a percentage nor a size"},
		{"server -s3 -s3.allowedOrigins=app", "weed server: -s3.allowedOrigins: \"app\" is not an origin"},
		{"volume -minFreeSpacePercent=100", "weed volume: -minFreeSpacePercent: 100 is not a percentage"},
		{"volume -minFreeSpacePercent=few", "weed volume: -minFreeSpacePercent: \"few\" is not a number"},
		{"volume -scrubMBps=5 -scrubDays=7", "weed volume: -scrubDays: -scrubMBps sets a fixed rate"},
		{"volume -scrubDays=0", "weed volume: -scrubDays: give a number from 1"},
		{"volume -scrubMBps=-1", "weed volume: -scrubMBps: -1 is not a size in MB from 1 to"},
		{"volume -compactionMBps=-1", "weed volume: -compactionMBps: -1 is not a size in MB from 1 to"},
		{"volume -read.redirect=perhaps", "weed volume: -read.redirect: \"perhaps\" is neither true nor false"},
		{"benchmark -server=", "weed benchmark: -master: at least one master is needed"},
		{"benchmark -c=0", "weed benchmark: -c: 0 is too small: give 1 or more"},
		{"benchmark -n=-5", "weed benchmark: -n: -5 is too small: give 1 or more"},
		{"benchmark -size=big", "weed benchmark: -size: \"big\" is not a whole number"},
		{"benchmark -replication=9999", "weed benchmark: -replication: malformed replication"},
		{"benchmark -write=false", "weed benchmark: invalid benchmark: reads without writes need a list"},
		{"filer -dir=", "weed filer: -dir: a directory is needed"},
		{"filer -redis.server=a:1 -cassandra.server=b:2", "weed filer: a filer has one store: give one of -redis.server and -cassandra.server"},
		{"filer -redis.server=a:b", "weed filer: -redis.server: \"a:b\" is not a host:port"},
		{"filer -redis.server=a:1 -redis.database=-1", "weed filer: -redis.database: give 0 or more"},
		{"filer -redis.server=a:1 -redis.keyPrefix=", "weed filer: -redis.keyPrefix: a text is needed"},
		{"filer -redis.password=x", "weed filer: -redis.password needs -redis.server"},
		{"filer -redis.server=a:1 -redis.password=x -redis.passwordFile=y", "weed filer: give one of -redis.password and -redis.passwordFile"},
		{"filer -redis.server=a:1 -redis.passwordFile=nowhere", "weed filer: -redis.passwordFile: stat nowhere: no such file"},
		{"filer -redis.server=a:1 -redis.username=x", "weed filer: -redis.username needs a password: give -redis.passwordFile"},
		{"filer -redis.server=a:1 -redis.caFile=x", "weed filer: -redis.caFile is for -redis.tls"},
		{"filer -redis.server=a:1 -redis.tls -redis.caFile=nowhere", "weed filer: -redis.caFile: open nowhere: no such file"},
		{"filer -redis.server=a:1 -redis.tls -redis.caFile=/dev/null", "weed filer: -redis.caFile: there is no certificate in /dev/null"},
		{"filer -cassandra.server=a:1 -cassandra.caFile=x", "weed filer: -cassandra.caFile is for -cassandra.tls"},
		{"filer -postgres=host=a -redis.server=a:1", "weed filer: a filer has one store: give -postgres without"},
		{"filer -postgres=db:5432", "weed filer: -postgres: the connection string or a PG variable is not valid: give a URL like"},
		{"filer -postgres.passwordFile=x", "weed filer: -postgres.passwordFile needs -postgres"},
		{"filer -postgres=host=a -postgres.passwordFile=nowhere", "weed filer: -postgres.passwordFile: stat nowhere: no such file"},
		{"filer -redis.tls", "weed filer: -redis.tls needs -redis.server"},
		{"filer -cassandra.createSchema", "weed filer: -cassandra.createSchema needs -cassandra.server"},
		{"filer -cassandra.server=a,b:c", "weed filer: -cassandra.server: \"b:c\" is not a host:port"},
		{"filer -cassandra.server=,", "weed filer: -cassandra.server: at least one node is needed"},
		{"filer -cassandra.server=a:1 -cassandra.keyspace=Weed", "weed filer: -cassandra.keyspace: \"Weed\" is not a valid name"},
		{"filer -cassandra.server=a:1 -cassandra.password=x", "weed filer: -cassandra.password needs -cassandra.username"},
		{"filer -cassandra.server=a:1 -cassandra.replication=3", "weed filer: -cassandra.replication is for -cassandra.createSchema"},
		{"filer -inlineMB=-1", "weed filer: -inlineMB: -1 is not a size in MB from 0 to 1048576"},
		{"filer -claimTime=0s", "weed filer: -claimTime: 0s is too short: give 1s or more"},
		{"server -filer -filer.redis.server=a:1 -filer.cassandra.server=b:2",
			"weed server: a filer has one store: give one of -filer.redis.server and -filer.cassandra.server"},
		{"server -master.port=0 -volume.max=x", "weed server: -master.port: 0 is not a port: give 1 to 65535; -volume.max: \"x\" is not"},
		{"server -master.defaultReplication=abc", "weed server: -master.defaultReplication: malformed replication"},
		{"server -volume.fileSizeLimitMB=300 -volume.concurrentUploadLimitMB=256",
			"weed server: -volume.concurrentUploadLimitMB: 256 MB can't hold one file of -volume.fileSizeLimitMB, 300 MB"},
	} {
		code, stdout, stderr := execute(t, c.line)
		if code != exitFailure || stdout != "" || !strings.HasPrefix(stderr, c.want) || strings.Count(stderr, "\n") != 1 {
			t.Errorf("weed %s: exit code %d, %q; want %d, one line that begins %q", c.line, code, stderr, exitFailure, c.want)
		}
	}
}

func TestServerUsage(t *testing.T) {
	for _, c := range []struct{ line, want string }{
		{"volume -mdir=x", "weed volume: unknown flag -mdir; did you mean -dir?"},
		{"volume -volumeSizeLimitMB=1", "weed volume: unknown flag -volumeSizeLimitMB; did you mean -fileSizeLimitMB?"},
		{"volume -peers=x", "weed volume: unknown flag -peers; filer, master, s3, server have it"},
		{"master -prot=1", "weed master: unknown flag -prot; did you mean -port?"},
		{"server -port=1", "weed server: unknown flag -port; did you mean -s3.port?"},
		{"master extra", "weed master: unexpected argument \"extra\""},
		{"volume -read.redirect false", "weed volume: unexpected argument \"false\"; the value of a switch is written"},
		{"volume -dir", "weed volume: -dir needs a value"},
		{"master -peers=a:1, b:2", "weed master: unexpected argument \"b:2\"; write the list of -peers without blanks"},
	} {
		code, _, stderr := execute(t, c.line)
		if code != exitUsage || !strings.HasPrefix(stderr, c.want) {
			t.Errorf("weed %s: exit code %d, %q; want %d, %q", c.line, code, stderr, exitUsage, c.want)
		}
	}
}

func TestDisksNeedPublicPorts(t *testing.T) {
	for _, public := range []string{"https://example.com/a", "https://example.com:65534/a"} {
		code, _, stderr := execute(t, "server -disks="+t.TempDir()+"/d{1...3} -volume.publicUrl="+public)
		if code != exitFailure || !strings.Contains(stderr, "3 consecutive ports, as in https://example.com:8080/a") {
			t.Errorf("%s: exit code %d: %s", public, code, stderr)
		}
	}
}
