package cmd

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/internal/secret"
	"weed/internal/trust"
)

const (
	// secretName is the name of the file in which `weed server` keeps the secret of the cluster, in its first directory.
	secretName = "cluster.secret"
	// secretVariable is the environment variable that holds the secret itself, secretFileVariable one that names its file.
	secretVariable     = "WEED_SECRET"
	secretFileVariable = "WEED_SECRET_FILE"
)

// usualSecret is where `weed server` keeps the secret if its flags say nothing else.
var usualSecret = filepath.Join("data", secretName)

// secretFlag is the secret of the cluster: in a file, or in the environment, never in the list of processes.
type secretFlag struct {
	file     string
	optional bool
	warned   bool // of the file's mode: a server reads the file several times while it starts
}

func (f *secretFlag) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.file, "secretFile", "", "The `file` with the secret of the cluster, the same for all its servers and tools: without it or a key a client may "+
		"only read blobs. It also opens the keys of users. By default the environment variable "+secretFileVariable+" names the file, or "+secretVariable+
		" holds the secret.")
	flags.BoolVar(&f.optional, "secretOptional", false, "Do without the secret where others don't have it, while the servers of an open cluster get one "+
		"after the other.")
}

// path returns the name of the file that is given, "" if none is.
func (f *secretFlag) path() string {
	if f.file != "" {
		return f.file
	}
	return os.Getenv(secretFileVariable)
}

// read reads the secret in a file, and warns if the file's group has access to it.
func (f *secretFlag) read(path string) (*secret.Secret, error) {
	s, err := secret.Read(path)
	if err == nil && !f.warned && secret.SharedWithGroup(path) {
		f.warned = true
		newLogger().Warn("the file's group has access to the secret of the cluster: unless that is intended, as with fsGroup in Kubernetes, chmod 600 the file",
			"file", path)
	}
	return s, err
}

// given returns the secret of the flag, or else of the environment; nil if neither is given.
func (f *secretFlag) given() (*secret.Secret, error) {
	if path := f.path(); strings.Contains(path, "weed-secret-1-") { // which an error about the file would repeat
		return nil, &flagValueError{"secretFile", errors.New("give the name of the file, not the secret")}
	} else if path != "" {
		s, err := f.read(path)
		if err != nil {
			return nil, &flagValueError{"secretFile", err}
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

// trust returns what servers know each other by, nil if no secret is given.
func (f *secretFlag) trust() (*trust.Trust, error) {
	mode := trust.Required
	if f.optional {
		mode = trust.Optional
	}
	s, err := f.given()
	switch {
	case err != nil:
		return nil, err
	case s == nil && f.optional:
		return nil, &flagValueError{"secretOptional", errors.New("there is no secret: name its file with -secretFile")}
	case s == nil:
		return nil, nil
	case f.path() != "":
		return trust.Open(f.path(), mode, newLogger())
	}
	return trust.New(s, mode), nil
}

// ofTool is trust for a tool, which also finds the secret of a `weed server` that was started here: that may need it or not.
func (f *secretFlag) ofTool() (*trust.Trust, error) {
	t, err := f.trust()
	if t != nil || err != nil {
		return t, err
	}
	s, err := f.find()
	if s == nil || err != nil {
		return nil, err
	}
	return trust.New(s, trust.Optional), nil
}

// find returns the secret that is given, or else that of a `weed server` which was started here; nil if there is none.
func (f *secretFlag) find() (*secret.Secret, error) {
	s, err := f.given()
	if s != nil || err != nil {
		return s, err
	}
	if s, err = f.read(usualSecret); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return s, err
}

// ofServer returns the secret that is given, or else that in the directory of `weed server`, where the first start makes
// it. One of several masters makes none, since all need the same: then it is nil, as it is when it can't be written.
func (f *secretFlag) ofServer(dir string, alone bool, logger *slog.Logger) (*secret.Secret, error) {
	s, err := f.given()
	if s != nil || err != nil {
		return s, err
	}
	path := filepath.Join(dir, secretName)
	if s, err = f.read(path); !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	if !alone {
		return nil, nil
	}
	s, made, err := secret.ReadOrMake(path)
	if err != nil {
		logger.Warn("the secret of the cluster could not be made: there are no keys of S3 clients without it", "file", path, "err", err)
		return nil, nil
	}
	if made {
		logger.Info("a secret for the cluster was made: keep a copy, since it opens the keys of S3 clients", "file", path)
	}
	return s, nil
}

func newSecret() *cobra.Command {
	var file string
	command := &cobra.Command{
		Use:   "secret [flags]",
		Short: "Make the secret of a cluster.",
		Long: "Make the secret of a cluster. Give the same file to all its servers and tools, with -secretFile or in the environment variable " +
			secretFileVariable + ". Then only they can write and administrate. \"weed server\" makes one of its own for the keys of S3 clients.",
		Example: "weed secret -o=cluster.secret",
		Args:    noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s := secret.New()
			if file == "" {
				keepPrivate(cmd.OutOrStdout())
				_, err := fmt.Fprintln(cmd.OutOrStdout(), s.Text())
				return err
			}
			if err := secret.Write(file, s); errors.Is(err, fs.ErrExist) {
				return fmt.Errorf("%s is there already, and may be in use: give another name to -o, or remove it", file)
			} else if err != nil {
				return err
			}
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s holds a new secret. Only this user can read it.\n", file)
			return err
		},
	}
	command.Flags().StringVar(&file, "o", "", "Write it to a new `file` that only this user can read, instead of printing it.")
	return command
}

// keepPrivate gives a file that the shell has made for the output the mode that servers ask for.
func keepPrivate(out io.Writer) {
	if file, ok := out.(*os.File); ok {
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			_ = file.Chmod(0o600) // if that fails, the first server says what to do
		}
	}
}
