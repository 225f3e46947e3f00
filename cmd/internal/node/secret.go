package node

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/ops/backup"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
)

const (
	// secretName is the name of the file in which `weed server` keeps the secret of the cluster, in its stateDir.
	secretName = diskset.SecretName
	// secretVariable is the environment variable that holds the secret itself, SecretFileVariable one that names its file.
	secretVariable     = "WEED_SECRET"
	SecretFileVariable = "WEED_SECRET_FILE"
)

// usualSecret is where `weed server` keeps the secret if its flags say nothing else.
var usualSecret = filepath.Join("data", secretName)

// SecretFlag is the secret of the cluster: in a file, or in the environment, never in the list of processes.
type SecretFlag struct {
	file     string
	optional bool
	warned   bool // of the file's mode: a server reads the file several times while it starts

	found    *secret.Secret // of the server on this machine
	hasFound bool           // that server may have no secret
}

// UseFound makes Find return s in the place of the usual file, which may belong to another store. s may be nil.
func (f *SecretFlag) UseFound(s *secret.Secret) { f.found, f.hasFound = s, true }

// Register adds the flags.
func (f *SecretFlag) Register(flags *pflag.FlagSet) {
	flags.StringVar(&f.file, "secretFile", "", "The `file` with the cluster's secret, which is the same for all servers and tools. A client without the secret or a key may "+
		"only read blobs. The secret also decrypts the users' keys. By default the environment variable "+SecretFileVariable+" names the file, or "+secretVariable+
		" holds the secret.")
	cli.YieldsTo.Set(flags, "secretFile", secretVariable)
	flags.BoolVar(&f.optional, "secretOptional", false, "Also accept servers and clients without the secret. Use it while you add the secret to an open "+
		"cluster, server by server.")
}

// path returns the name of the file that is given, "" if none is.
func (f *SecretFlag) path() string {
	if f.file != "" {
		return f.file
	}
	return os.Getenv(SecretFileVariable)
}

// HasSecretVariable reports whether the environment has the secret, or names its file.
func HasSecretVariable() bool { return new(SecretFlag).isGiven() }

// isGiven reports whether a flag or the environment has the secret.
func (f *SecretFlag) isGiven() bool { return f.path() != "" || os.Getenv(secretVariable) != "" }

// read reads the secret in a file, and warns if the file's group has access to it.
func (f *SecretFlag) read(path string) (*secret.Secret, error) {
	s, err := secret.Read(path)
	if err == nil && !f.warned && secret.OpenFile() == "" && secret.SharedWithGroup(path) {
		f.warned = true
		cli.NewLogger().Warn("the file's group has access to the secret of the cluster: unless that is intended, as with fsGroup in Kubernetes, chmod 600 the file",
			"file", path)
	}
	return s, err
}

// given returns the secret of the flag, or else of the environment; nil if neither is given.
func (f *SecretFlag) given() (*secret.Secret, error) {
	if path := f.path(); strings.Contains(path, "weed-secret-1-") { // which an error about the file would repeat
		return nil, cli.BadValue("secretFile", errors.New("give the name of the file, not the secret"))
	} else if path != "" {
		s, err := f.read(path)
		if err != nil {
			return nil, cli.BadValue("secretFile", err)
		}
		return s, nil
	}
	text := os.Getenv(secretVariable)
	if text == "" {
		return nil, nil
	}
	s, err := secret.Parse(text)
	if err != nil {
		return nil, fmt.Errorf("the environment variable %s: %w", secretVariable, err)
	}
	return s, nil
}

// Trust returns what servers know each other by, nil if no secret is given.
func (f *SecretFlag) Trust() (*trust.Trust, error) {
	mode := trust.Required
	if f.optional {
		mode = trust.Optional
	}
	s, err := f.given()
	switch {
	case err != nil:
		return nil, err
	case s == nil && f.optional:
		return nil, cli.BadValue("secretOptional", errors.New("there is no secret: name its file with -secretFile"))
	case s == nil:
		return nil, nil
	case f.path() != "":
		return trust.Open(f.path(), mode, cli.NewLogger())
	}
	return trust.New(s, mode), nil
}

// OfTool is trust for a tool, which also finds the secret of a `weed server` that was started here: that may need it or not.
func (f *SecretFlag) OfTool() (*trust.Trust, error) {
	t, err := f.Trust()
	if t != nil || err != nil {
		return t, err
	}
	s, err := f.Find()
	if s == nil || err != nil {
		return nil, err
	}
	return trust.New(s, trust.Optional), nil
}

// Find returns the secret that is given, or else that of a `weed server` which was started here; nil if there is none.
func (f *SecretFlag) Find() (*secret.Secret, error) {
	s, err := f.given()
	if s != nil || err != nil {
		return s, err
	}
	if f.hasFound {
		return f.found, nil
	}
	if s, err = f.read(usualSecret); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return s, err
}

// requireOwn takes the secret that `weed server` has made in a directory as if it were given, unless another one is.
func (f *SecretFlag) requireOwn(dir string) {
	own := filepath.Join(dir, secretName)
	if _, err := os.Stat(own); err == nil && !f.isGiven() {
		f.file = own
	}
}

// ofServer returns the secret that is given, or else that in the directory of `weed server`, where the first start makes
// it. One of several masters makes none, since all need the same: then it is nil, as it is when it can't be written.
func (f *SecretFlag) ofServer(dir string, alone bool, logger *slog.Logger) (*secret.Secret, error) {
	s, err := f.given()
	path := filepath.Join(dir, secretName)
	if s == nil && err == nil {
		if s, err = f.read(path); errors.Is(err, fs.ErrNotExist) {
			s, err = nil, nil
		}
	}
	if err == nil {
		err = backup.CheckRestored(dir, s)
	}
	if s != nil || err != nil || !alone {
		return s, err
	}
	s, made, err := secret.ReadOrMake(path)
	if err != nil {
		logger.Warn("the cluster's secret could not be created: S3 keys can't be stored without it", "file", path, "err", err)
		return nil, nil
	}
	if made {
		logger.Info("a secret for the cluster was created: keep a copy, because the S3 keys can't be read without it", "file", path)
	}
	return s, nil
}
