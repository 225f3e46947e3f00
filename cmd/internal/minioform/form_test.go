package minioform

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/cmd/internal/settings"
	"weed/internal/test/testfiles"
)

func translate(dir, line, variables string) (*Line, error) {
	p := settings.Process{Dir: dir, Environment: append(strings.Fields(variables), "HOME=/nowhere")}
	return Translate(strings.Fields(line), p, plainServer{})
}

// plainServer has no settings and no commands. The tests of package cmd use the real flags.
type plainServer struct{}

func (plainServer) TakesValue(flag string) bool      { return flag != "filer" }
func (plainServer) Given([]string) map[string]string { return nil }
func (plainServer) CommandFor(string) string         { return "" }

func TestTranslate(t *testing.T) {
	dir := t.TempDir()
	testfiles.Write(t, filepath.Join(dir, "certs/public.crt"), nil)
	const usual = "-s3 -s3.port=9000 -s3.ip.bind=0.0.0.0 -s3.dropSlash -ip.bind=0.0.0.0 -readTokens -s3.ignoreAcls -s3.largeCopies -s3.bucketDirs -movePorts -s3.allowedOrigins=*"
	for _, c := range []struct{ line, variables, want string }{
		{"server /data", "", "server -dir=/data " + usual},
		{"minio --quiet server /data -filer -v 1", "", "server -dir=/data " + usual + " -filer -v 1"},
		{`server /data --console-address ":9001"`, "", "-ip.bind=0.0.0.0 -master.port=9001 "},
		{"server --address 127.0.0.1:1 /data", "", "-s3.port=1 -s3.ip.bind=127.0.0.1 -s3.dropSlash -ip=127.0.0.1 -readTokens"},
		{"server --json", "MINIO_VOLUMES=/data MINIO_ADDRESS=:2", "-logFormat=json -dir=/data -s3 -s3.port=2 "},
		{"server /data", "MINIO_BROWSER=off", "-ip=127.0.0.1 "},
		{"server /data --certs-dir certs", "", "-tls.cert=certs/public.crt -tls.key=certs/private.key"},
		{"server d{1...2} e", "", "-dir=DIR/d1,DIR/d2,DIR/e "},
		{"server /data", "MINIO_API_CORS_ALLOW_ORIGIN=http://a MINIO_DOMAIN=b MINIO_DEFAULT_BUCKETS=c:public,d",
			"-s3.allowedOrigins=http://a -s3.domainName=b -s3.buckets=c,d"},
		{"server /data", "MINIO_KMS_AUTO_ENCRYPTION=off MINIO_NOTIFY_PORT=tcp://a", "server -dir=/data " + usual},

		{"server http://minio{1...4}/data{1...2}", "", "write on each machine: weed server -disks='/data{1...2}' "},
		{"server /data --ftp=address=:21", "", "--ftp of MinIO is not supported"},
		{"server /data --address 9000", "", `"9000" is not host:port`},
		{"server --address :9000", "", "name the directory"},
		{"server /data", "MINIO_KMS_SECRET_KEY=a", "MINIO_KMS_SECRET_KEY of MinIO is not supported"},
		{"server /data", "MINIO_API_ROOT_ACCESS=off", "MINIO_API_ROOT_ACCESS of MinIO is not supported"},
		{"server d{1...4}", "MINIO_STORAGE_CLASS_STANDARD=EC:2", "a redundancy that these directories can't give"},
		{"server /data", "MINIO_ROOT_USER=app", "no default password"},
	} {
		got := ""
		if line, err := translate(dir, c.line, c.variables); err != nil {
			got = err.Error()
		} else if line != nil {
			got = strings.ReplaceAll(strings.Join(line.Args, " "), dir, "DIR")
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s %s: %s", c.variables, c.line, got)
		}
	}
}

func TestMissingCertificateIsReported(t *testing.T) {
	line, err := translate("", "server /data", "")
	if err != nil || !strings.Contains(strings.Join(line.Notes, "\n"), "/nowhere/.minio/certs has no public.crt") {
		t.Errorf("%+v, %v", line, err)
	}
}

func TestUnusedCertificatesAreNamed(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"public.crt", "example.com/public.crt", "CAs/own.crt", "..data/public.crt"} {
		testfiles.Write(t, filepath.Join(dir, "certs", name), nil)
	}
	line, err := translate(dir, "server /data --certs-dir certs", "")
	if err != nil || len(line.Notes) != 3 || !strings.Contains(line.Notes[1], "certs/CAs are not used") || !strings.Contains(line.Notes[2], "certs/example.com is not used") {
		t.Errorf("%+v, %v", line, err)
	}
}

func TestOurOwnLinesPass(t *testing.T) {
	for _, line := range []string{"", "server", "server -dir /data", "server -filer true", "server -ip 10.0.0.1", "server dir=/data", "server /a -dir=/b", "upload server /a"} {
		if got, err := translate("", line, "MINIO_VOLUMES=/data"); got != nil || err != nil {
			t.Errorf("%s: %v, %v", line, got, err)
		}
	}
}

func TestKeyIsFoundAndNotPrinted(t *testing.T) {
	file := filepath.Join(t.TempDir(), "password")
	testfiles.Write(t, file, []byte("a-long-password\r\n"))
	for _, variables := range []string{"MINIO_ROOT_USER=app MINIO_ROOT_PASSWORD_FILE=" + file, "MINIO_ACCESS_KEY=app MINIO_SECRET_KEY=a-long-password"} {
		line, err := translate("", "server /data -filer.postgres=postgres://u:a-long's@db", variables+" MINIO_UPDATE=a-long-password")
		if err != nil {
			t.Fatal(err)
		}
		if notes := strings.Join(line.Notes, "\n"); line.Key != [2]string{"app", "a-long-password"} || strings.Contains(notes, "a-long") || !strings.Contains(notes, "MINIO_UPDATE") {
			t.Errorf("%s: %+v", variables, line)
		}
	}
}

func TestShortPasswordIsRefused(t *testing.T) {
	if _, err := translate("", "server /data", "MINIO_ROOT_USER=app MINIO_ROOT_PASSWORD=7-bytes"); err == nil || !strings.Contains(err.Error(), "at least 8") {
		t.Errorf("got %v", err)
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add(`server /data --console-address ":9001"`, "MINIO_DOMAIN=a")
	f.Add("minio server http://a{1...4}/b -S", "MINIO_DEFAULT_BUCKETS=a:b;c")
	f.Fuzz(func(t *testing.T, text, variables string) {
		p := settings.Process{Environment: strings.Fields(variables), Foreign: true}
		if line, _ := Translate(strings.Fields(text), p, plainServer{}); line != nil && !slices.Contains(line.Args, "-readTokens") {
			t.Errorf("an open store: %q", line.Args)
		}
	})
}
