//go:build integration

package cmd

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"weed/internal/security/secret"
	"weed/internal/test/freeport"
	"weed/internal/test/testcert"
	"weed/internal/test/testfiles"
)

func identityFile(key s3TestKey) []byte {
	return fmt.Appendf(nil, `{"identities": [{"name": "app", "credentials": [{"accessKey": %q, "secretKey": %q}], "actions": ["Admin"]}]}`,
		key.AccessKey, key.SecretKey)
}

func TestHangupReloadsIdentities(t *testing.T) {
	for _, layout := range []string{"dir", "disks"} {
		t.Run(layout, func(t *testing.T) {
			s, volumePort := newS3Store(t), freeport.Ports(t, 3)
			first, second := s3TestKey{"FIRST", "the first secret"}, s3TestKey{"SECOND", "the second secret"}
			config := testfiles.Write(t, filepath.Join(t.TempDir(), "s3.json"), identityFile(first))
			secretFile := filepath.Join(t.TempDir(), "secret")
			if err := secret.Write(secretFile, secret.New()); err != nil {
				t.Fatal(err)
			}
			flags := append(slices.Clone(s.flags), "-s3.config="+config, "-secretFile="+secretFile, fmt.Sprint("-volume.port=", volumePort))
			flags = slices.Delete(flags, 4, 5) // the port of newS3Store
			if layout == "disks" {
				for _, disk := range []string{"d1", "d2", "d3"} {
					if err := os.Mkdir(filepath.Join(s.dir, disk), 0o700); err != nil {
						t.Fatal(err)
					}
				}
				flags = slices.DeleteFunc(flags, func(flag string) bool { return strings.HasPrefix(flag, "-dir=") })
				flags = append(flags, "-disks="+s.dir+"/d{1...3}", "-disks.sameDevice", fmt.Sprint("-disks.masterPort=", freeport.Ports(t, 5)))
			}
			p := start(t, flags...)
			// With -disks, the master and the volume server are child processes.
			onlyAccepts := func(valid, invalid s3TestKey) {
				t.Helper()
				s.awaits(t, valid, http.StatusOK)
				s.awaits(t, invalid, http.StatusForbidden)
				for _, target := range []string{s.master + "/dir/status", fmt.Sprint("127.0.0.1:", volumePort, "/status")} {
					for key, status := range map[s3TestKey]int{valid: http.StatusOK, invalid: http.StatusUnauthorized} {
						await(t, status, "GET", "http://"+key.AccessKey+":"+strings.ReplaceAll(key.SecretKey, " ", "%20")+"@"+target, "")
					}
				}
			}
			onlyAccepts(first, second)

			testfiles.Write(t, config, identityFile(second)[:40])
			p.signal(t, syscall.SIGHUP)
			p.waitFor(t, "the identities were not reloaded")
			onlyAccepts(first, second)

			testfiles.Write(t, config, identityFile(second))
			p.signal(t, syscall.SIGHUP)
			onlyAccepts(second, first)

			p.signal(t, syscall.SIGTERM)
			if code := p.exit(t); code != exitOK || strings.Contains(p.log(), "a process has ended") {
				t.Errorf("exit code %d, or a child has ended early", code)
			}
		})
	}
}

func TestEveryServerSurvivesHangup(t *testing.T) {
	newS3Store(t) // it clears the environment
	cert, err := testcert.Write(t.TempDir())
	secretFile := filepath.Join(t.TempDir(), "secret")
	if err != nil || secret.Write(secretFile, secret.New()) != nil {
		t.Fatal("the files were not written: ", err)
	}
	master := "-master=" + freeport.Addr(t) // it is down
	for _, args := range [][]string{{"master", "-mdir=."}, {"volume", "-dir=.", master}, {"filer", master}, {"s3", master}} {
		for logged, flags := range map[string][]string{
			"SIGHUP: nothing to reload":        nil,
			"SIGHUP: reloaded the certificate": {"-tls.cert=" + cert.CertFile, "-tls.key=" + cert.KeyFile},
		} {
			p := start(t, slices.Concat(args, flags, []string{"-secretFile=" + secretFile, fmt.Sprint("-port=", freeport.Port(t))})...)
			p.waitFor(t, "weed "+args[0]+" starts")
			p.signal(t, syscall.SIGHUP)
			p.waitFor(t, logged)
			p.signal(t, syscall.SIGTERM)
			p.waitFor(t, "the next signal ends the process at once")
			p.exit(t)
		}
	}
}
