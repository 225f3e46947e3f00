package minioform

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/settings"
	"weed/internal/text/plaintext"
)

// refused are the variables, by their beginnings, that ask for a protection or a delivery which weed would not give.
var refused = []struct{ prefix, instead string }{
	{"MINIO_KMS_", "weed keeps the keys for encryption itself, sealed with its secret: see docs/reference/encryption.md"},
	{"MINIO_IDENTITY_OPENID_", "use oidc.set in weed shell"},
	{"MINIO_IDENTITY_", "weed has its own users, and OpenID Connect"},
	{"MINIO_POLICY_", "weed evaluates policies itself"},
	{"MINIO_AUDIT_", "use -auditLog"},
	{"MINIO_NOTIFY_", "weed sends events to webhooks: use s3.target.set in weed shell"},
	{"MINIO_ETCD_", "weed needs no etcd"},
	{"MINIO_WORM", "use object locks"},
	{"MINIO_CERT_PASSWD", "give a private key without a password"},
	{"MINIO_CONFIG", "put the settings of that file into the environment"},
}

// translated are the variables that have a meaning here.
var translated = strings.Fields(`MINIO_ROOT_USER MINIO_ROOT_PASSWORD MINIO_ROOT_USER_FILE MINIO_ROOT_PASSWORD_FILE MINIO_ACCESS_KEY MINIO_SECRET_KEY
	MINIO_ACCESS_KEY_FILE MINIO_SECRET_KEY_FILE MINIO_ADDRESS MINIO_CONSOLE_ADDRESS MINIO_BROWSER MINIO_VOLUMES MINIO_DOMAIN
	MINIO_API_CORS_ALLOW_ORIGIN MINIO_DEFAULT_BUCKETS MINIO_STORAGE_CLASS_STANDARD`)

// serviceLink is a variable that Kubernetes sets for a service named minio.
var serviceLink = regexp.MustCompile(`_(SERVICE_HOST|SERVICE_PORT\w*|PORT|PORT_\d+_\w+)$`)

func isOff(value string) bool {
	return slices.Contains([]string{"off", "false", "0"}, strings.ToLower(value))
}

func (f *form) readVariables() error {
	var unused []string
	for _, line := range slices.Sorted(slices.Values(f.process.Environment)) {
		name, value, _ := strings.Cut(line, "=")
		if !strings.HasPrefix(name, "MINIO_") || value == "" || slices.Contains(translated, name) || serviceLink.MatchString(name) {
			continue
		}
		if name == "MINIO_API_ROOT_ACCESS" && isOff(value) {
			return fmt.Errorf("%s of MinIO is not supported: leave the root user's variables out instead", name)
		}
		for _, r := range refused {
			if strings.HasPrefix(name, r.prefix) && !isOff(value) {
				return fmt.Errorf("%s of MinIO is not supported: %s. Then remove the variable", name, r.instead)
			}
		}
		unused = append(unused, name)
	}
	if len(unused) > 0 {
		f.note("these variables of MinIO have no effect here: %s", strings.Join(unused, ", "))
	}
	f.allowOrigins()
	if domains := f.variable("MINIO_DOMAIN"); domains != "" {
		f.add("-s3.domainName=" + domains)
	}
	if buckets := f.defaultBuckets(); buckets != "" {
		f.add("-s3.buckets=" + buckets)
	}
	return nil
}

// defaultBuckets returns the buckets of Bitnami's variable as a comma list.
func (f *form) defaultBuckets() string {
	buckets := cli.SplitList(strings.NewReplacer(" ", ",", ";", ",").Replace(f.variable("MINIO_DEFAULT_BUCKETS")))
	for i, bucket := range buckets {
		if name, policy, _ := strings.Cut(bucket, ":"); name != bucket {
			buckets[i] = name
			f.note("the bucket %s is created private, and not with the policy %s: see docs/tasks/public-bucket.md", name, policy)
		}
	}
	return strings.Join(buckets, ",")
}

// UnusedBuckets returns advice for a server that is not in MinIO's form, or "". Compose files for Bitnami's image have no command.
func UnusedBuckets(p settings.Process) string {
	buckets := (&form{process: p}).defaultBuckets()
	if buckets == "" {
		return ""
	}
	return `MINIO_DEFAULT_BUCKETS is not used without MinIO's command line. A Compose file for Bitnami's image needs our compat image: ` +
		"see docs/tasks/minio-compose.md. Or add -s3.buckets=" + cli.ForShell(buckets)
}

// allowOrigins lets all pages use the buckets, as MinIO does, unless the user has named origins.
func (f *form) allowOrigins() {
	origins := cmp.Or(f.variable("MINIO_API_CORS_ALLOW_ORIGIN"), "*")
	_, forS3 := f.given["s3.allowedOrigins"]
	if _, forAll := f.given["allowedOrigins"]; !forS3 && (!forAll || origins != "*") {
		f.add("-s3.allowedOrigins=" + origins)
	}
}

const minPasswordBytes = 8

// readKey finds the root user in Docker's secrets, or under the names that older releases of MinIO used. Without one, the server creates a key.
func (f *form) readKey() (err error) {
	if f.process.Foreign { // only its ports are wanted
		return nil
	}
	for _, names := range [][2]string{{"MINIO_ROOT_USER", "MINIO_ROOT_PASSWORD"}, {"MINIO_ACCESS_KEY", "MINIO_SECRET_KEY"}} {
		for i, name := range names {
			if f.Key[i], err = f.secret(name); err != nil {
				return err
			}
		}
		if (f.Key[0] == "") != (f.Key[1] == "") {
			return fmt.Errorf("give both %s and %s: weed has no default user and no default password", names[0], names[1])
		}
		if f.Key[0] != "" && len(f.Key[1]) < minPasswordBytes {
			return fmt.Errorf("%s needs at least %d characters, as in MinIO", names[1], minPasswordBytes)
		}
		if f.Key[0] != "" {
			f.keepOneRoot(names[0])
			break
		}
	}
	return nil
}

// keepOneRoot is for a file of variables that the store shares with an application. MinIO gives the application's key no rights.
func (f *form) keepOneRoot(variable string) {
	if f.variable("AWS_ACCESS_KEY_ID")+f.variable("AWS_SECRET_ACCESS_KEY") != "" {
		f.add("-s3.ignoreAwsKey")
		f.note("%s is the administrator. AWS_ACCESS_KEY_ID makes no second one, and is used only for backups to S3", variable)
	}
}

// secret returns the text of the file that NAME_FILE names, or else the variable itself.
func (f *form) secret(name string) (string, error) {
	file := f.variable(name + "_FILE")
	if file == "" {
		return f.variable(name), nil
	}
	if _, err := os.Stat(file); err != nil && !filepath.IsAbs(file) {
		file = filepath.Join("/run/secrets", file)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("%s_FILE: %w", name, err)
	}
	return strings.TrimSpace(string(plaintext.Decode(text))), nil
}
