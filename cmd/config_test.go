package cmd

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weed/cmd/internal/cli"
	"weed/internal/test/testfiles"
	"weed/internal/test/thin"
)

// configured runs a command line with variables and a file weed.toml. Runs of blanks in its output become one.
func configured(t *testing.T, variables, file, line string) (code int, output string) {
	t.Helper()
	t.Chdir(t.TempDir())
	if file != "" {
		testfiles.Write(t, "weed.toml", []byte(file))
		t.Setenv("WEED_CONFIG_FILE", "weed.toml")
	}
	for variable := range strings.FieldsSeq(variables) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	code, stdout, stderr := execute(t, line)
	return code, regexp.MustCompile(` +`).ReplaceAllString("\n"+stdout+stderr, " ")
}

func TestConfig(t *testing.T) {
	const shared = "\ufeffip = '10.0.0.1'\r\n[master]\r\nport = 3\r\n[volume]\r\nmax = [7, 3]\r\n[s3]\r\nenabled = true\r\n"
	for _, c := range []struct {
		name, variables, file, line string
		code                        int
		want                        string
	}{
		{"default", "", "", "config", exitOK, "\nmaster.port 9333 default WEED_MASTER_PORT\n"},
		{"file", "", shared, "config", exitOK, "\nmaster.port 3 weed.toml:3 "},
		{"variable over file", "WEED_MASTER_PORT=2", shared, "config", exitOK, "\nmaster.port 2 WEED_MASTER_PORT "},
		{"flag over variable", "WEED_MASTER_PORT=2", shared, "config -master.port 1", exitOK, "\nmaster.port 1 command line "},
		{"switch of a section", "", shared, "config server", exitOK, "\ns3 true weed.toml:7 "},
		{"one file for several servers", "", shared, "config volume", exitOK, "\nmax 7,3 weed.toml:5 WEED_VOLUME_MAX\n"},
		{"own name over bare name", "WEED_PORT=1 WEED_MASTER_PORT=2", "", "config master", exitOK, "\nport 2 WEED_MASTER_PORT "},
		{"bare variable over file", "WEED_PORT=1", shared, "config master", exitOK, "\nport 1 WEED_PORT "},
		{"words run together", "WEED_VOLUME_DATACENTER=dc", "", "config", exitOK, "\nvolume.dataCenter dc WEED_VOLUME_DATACENTER WEED_VOLUME_DATA_CENTER\n"},
		{"alias on the command line", "WEED_PEERS=a", "", "config -master.peers=b", exitOK, "\npeers b command line "},
		{"derived default", "WEED_MASTER_PEERS=a", "", "config", exitOK, "\nmaster.defaultReplication 001 default "},
		{"service of Kubernetes", "WEED_S3_PORT=tcp://10.0.0.1:8333 WEED_PORT=tcp://10.0.0.1:80", "", "config s3", exitOK, "\nport 8333 default "},
		{"empty variable", "WEED_IP=", "", "config", exitOK, "\nip 127.0.0.1 default "},
		{"identities are no settings", "WEED_S3_CONFIG=users.json", "", "config s3", exitOK, "\nconfig users.json WEED_S3_CONFIG "},
		{"password variable sets no flag", "WEED_REDIS_PASSWORD=hunter2", "[redis]\npasswordFile = 'f'", "config filer", exitOK, "\nredis.passwordFile \"\" default "},
		{"secret variable over file", "WEED_SECRET=hunter2", "secretFile = 'f'", "config", exitOK, "\nsecretFile \"\" default "},
		{"secret variable", "AWS_SECRET_ACCESS_KEY=hunter2", "", "config", exitOK, "\nAWS_SECRET_ACCESS_KEY is set (hidden)"},
		{"password in a URL", "", "[filer]\npostgres = 'postgres://weed:hunter2@db/weed'", "config", exitOK, "\nfiler.postgres (hidden) weed.toml:2 "},
		{"password before a host", "", "[filer.redis]\nserver = 'hunter2@localhost'", "config", exitOK, "\nfiler.redis.server \"(hidden)@localhost\" weed.toml:2 "},
		{"password before other hosts", "", "", "config filer -cassandra.server=a,hunter2@b -master=hunter2@c -peers=hunter2@d -consul=hunter2@e -ip=hunter2@f", exitOK, "\nmaster \"(hidden)@c\" "},
		{"password", "", "[filer.redis]\npassword = 'hunter2'", "config", exitOK, "\nfiler.redis.password (hidden) weed.toml:2 "},
		{"secret in the wrong flag", "WEED_SECRET_FILE=weed-secret-1-hunter2", "", "config", exitOK, "\nsecretFile (hidden) "},
		{"misspelt variable", "WEED_MASTER_PROT=1", "", "config", exitOK, "WEED_MASTER_PROT has no effect; did you mean WEED_MASTER_PORT?"},
		{"variable of another command", "WEED_PORT=1", "", "config", exitOK, "WEED_PORT has no effect on weed server"},

		{"unknown key", "", "[master]\n\nprot = 1", "server", exitFailure, `weed.toml:3: unknown key "master.prot"; did you mean "master.port"?`},
		{"unknown key of another server", "", "[volume]\nrakc = 'a'", "master", exitFailure, `weed.toml:2: unknown key "volume.rakc"; did you mean "volume.rack"?`},
		{"key in the wrong section", "", "[volume]\ndir = 'd'", "server", exitFailure, `not of weed server; did you mean "dir", above the first section?`},
		{"bad value in the file", "", "\npulseSeconds = 'x'", "volume", exitFailure, `weed.toml:2: -pulseSeconds: "x" is not a whole number`},
		{"bad value in a variable", "WEED_S3=yes", "", "server", exitFailure, `WEED_S3: -s3: "yes" is neither true nor false`},
		{"value that the server refuses", "WEED_MASTER_PORT=0", "", "master", exitFailure, "(-port is set by WEED_MASTER_PORT)"},
		{"missing file", "WEED_CONFIG_FILE=none", "", "s3", exitFailure, "-configFile: open none: "},
		{"file in a file", "", "configFile = 'b'", "config", exitFailure, "weed.toml:1: a configuration file can't name another one"},
		{"confirmation in a variable", "WEED_FILER_ACCEPT_EMPTY_STORE=true", "", "config", exitFailure, "give it on the command line"},
		{"confirmation in the file", "", "acceptEmptyStore = true", "config s3", exitFailure, "weed.toml:1: -acceptEmptyStore confirms"},
		{"tool", "WEED_YES=true", "", "config recover", exitUsage, "only servers have settings"},
		{"tools read no settings", "WEED_V=x", "nonsense", "version", exitOK, "weed "},
		{"unknown log format", "WEED_LOG_FORMAT=xml", "", "config", exitFailure, "give text or json"},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, output := configured(t, c.variables, c.file, c.line)
			if code != c.code || !strings.Contains(output, c.want) || strings.Contains(output, "hunter2") {
				t.Errorf("exit code %d, want %d and %q:%s", code, c.code, c.want, output)
			}
		})
	}
}

// TestEveryFlagHasItsVariable sets all variables that "weed config" names. Each must reach its own flag, and no other.
func TestEveryFlagHasItsVariable(t *testing.T) {
	thin.Omit(t)
	row := regexp.MustCompile(`(?m)^(\S+) (\S+) default (WEED_\w+)$`)
	for _, command := range cli.ServerCommands {
		t.Run(command, func(t *testing.T) {
			_, defaults := configured(t, "", "", "config "+command)
			rows := row.FindAllStringSubmatch(defaults, -1)
			var variables, want []string
			for _, r := range rows {
				if !slices.Contains([]string{"configFile", "vmodule", "log_backtrace_at"}, r[1]) { // not every text is valid there
					variables, want = append(variables, r[3]+"="+r[2]), append(want, fmt.Sprintf(`(?m)^%s \S+ %s %[2]s$`, r[1], r[3]))
				}
			}
			code, output := configured(t, strings.Join(variables, " "), "", "config "+command)
			if flags := cli.FlagNames(cli.Subcommand(newRoot(), command)); code != exitOK || len(rows) < len(flags)-3 { // but for an alias and two confirmations
				t.Fatalf("exit code %d, %d variables for %d flags:%s", code, len(rows), len(flags), output)
			}
			for _, pattern := range want {
				if !regexp.MustCompile(pattern).MatchString(output) {
					t.Errorf("no line matches %s", pattern)
				}
			}
		})
	}
}

// TestManualsFile reads the example of the manual.
func TestManualsFile(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	example := regexp.MustCompile("(?s)```toml\n(.*?)```").FindSubmatch(page)
	if code, output := configured(t, "", string(example[1]), "config"); code != exitOK || !strings.Contains(output, "\ns3 true weed.toml:") {
		t.Errorf("exit code %d:%s", code, output)
	}
}
