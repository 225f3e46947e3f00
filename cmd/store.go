package cmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/local"
	"weed/cmd/internal/node"
	"weed/internal/security/secret"
	"weed/shell"
)

// masterVariable stands in for -master.
const masterVariable = "WEED_MASTER"

// storeFlags name the store of an everyday command. On the server's machine none is needed.
type storeFlags struct {
	masters, filer, gateway string
	login                   loginFlags
}

func (f *storeFlags) register(to *pflag.FlagSet) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.StringVar(&f.masters, "master", "", "A comma `list` of the masters, each as host:port. The default is the variable "+masterVariable+
		", or else the store that runs on this machine as your user or as the user weed.")
	flags.StringVar(&f.filer, "filer", "", "The `host:port` of a filer. By default the masters name one.")
	flags.StringVar(&f.gateway, "s3", "", "The `address` of an S3 gateway, as host:port or https://host:port. By default the masters name one.")
	f.login.register(flags)
	flags.VisitAll(func(flag *pflag.Flag) {
		cli.Connects.Set(flags, flag.Name, "")
		to.AddFlag(flag)
	})
}

// withShell calls do with the configuration of a shell for the store, and with the store's name for people.
func (f *storeFlags) withShell(cmd *cobra.Command, do func(cfg shell.Config, name string) error) error {
	if cmd.Flags().Changed("master") && f.masters == "" { // as from a variable that is not set
		return cli.BadValue("master", errors.New("it is empty: give host:port, or leave the flag out for the store on this machine"))
	}
	if f.filer != "" {
		if err := cli.CheckHostPort("filer", f.filer); err != nil {
			return err
		}
	}
	// There is no default address. Whatever listens on a usual port may belong to another user, and must not be sent a key.
	servers := &shellServers{filer: f.filer, gateway: f.gateway, filerNamed: f.filer != "", gatewayNamed: f.gateway != ""}
	masters := cmp.Or(f.masters, os.Getenv(masterVariable))
	name := masters
	if masters == "" {
		s, err := local.Find(cmd.Context())
		if err == nil {
			err = f.login.useSecretOf(&s)
		}
		if err != nil {
			return err
		}
		servers.local = s
		masters, name = s.Master, s.Master+" in "+s.Dirs
		servers.filer, servers.gateway = cmp.Or(f.filer, s.Filer), cmp.Or(f.gateway, s.Gateway)
	}
	return servers.withShell(cmd, masters, &f.login, func(cfg shell.Config) error { return do(cfg, name) })
}

// useSecretOf takes the secret of a server on this machine, unless a flag or a variable gives one.
func (f *loginFlags) useSecretOf(s *local.Store) (err error) {
	var own *secret.Secret
	if s.Secret != "" {
		if own, err = secret.Parse(s.Secret); err != nil {
			return fmt.Errorf("the secret of the server at %s: %w", s.Master, err)
		}
	}
	f.UseFound(own)
	return nil
}

// useSecretAtDefault takes the secret of the server at the default of -master, if no other secret is found. The commands that
// have this default do not search further, because scripts rely on it. A flag that names a server turns the search off.
func (f *loginFlags) useSecretAtDefault(cmd *cobra.Command) error {
	if namesServer(cmd) {
		return nil
	}
	if s, err := f.Find(); s != nil || err != nil {
		return nil //nolint:nilerr // the commands that need the secret report it
	}
	if err := checkDefaultMaster(cmd.Context()); err != nil {
		return err
	}
	if s, found := local.At(cmd.Context(), defaultMaster); found {
		return f.useSecretOf(&s)
	}
	return nil
}

// errDisplaced stops a command that relies on the default of -master. The order of their starts has decided which store is there.
var errDisplaced = errors.New("a store on this machine has left port 9333 to another program, so the command needs -master")

func checkDefaultMaster(ctx context.Context) error {
	stores, _ := local.All(ctx) // another server that hangs must not stop a script
	if slices.ContainsFunc(stores, func(s local.Store) bool { return s.Displaced }) {
		return errDisplaced
	}
	return nil
}

// trustsDefaultMaster reports whether a tool would send its key or its data to whatever listens at the default of -master.
func trustsDefaultMaster(cmd *cobra.Command) bool {
	return slices.Contains([]string{"weed upload", "weed download", "weed delete", "weed benchmark", "weed shell"}, cmd.CommandPath()) &&
		!slices.ContainsFunc([]string{"master", "server", "secretFile"}, cmd.Flags().Changed) && !node.HasSecretVariable()
}

func namesServer(cmd *cobra.Command) bool {
	return slices.ContainsFunc([]string{"master", "server", "filer", "s3"}, cmd.Flags().Changed)
}
