package cmd

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"

	"github.com/spf13/pflag"

	"weed/client"
	"weed/cmd/internal/cli"
	"weed/cmd/internal/node"
	"weed/internal/ops/seaweed"
	"weed/internal/task/pause"
)

// The variables with the key of a user, for tools. Those of AWS are not taken for masters: they may hold a key for another service,
// and it would be sent unasked.
const (
	accessKeyVariable = "WEED_ACCESS_KEY"
	secretKeyVariable = "WEED_SECRET_KEY"
)

// loginFlags are how a tool gets into a cluster: with its secret, or as a client with a key or a certificate.
type loginFlags struct {
	node.SecretFlag
	on    bool
	files seaweed.HTTPS
}

func (f *loginFlags) register(flags *pflag.FlagSet) {
	f.SecretFlag.Register(flags)
	flags.BoolVar(&f.on, "tls", false, "Use TLS with servers that have -tls.cert. A tool with the secret does not need this flag. Without the secret, "+
		accessKeyVariable+" and "+secretKeyVariable+" may hold the key of a user.")
	flags.StringVar(&f.files.CA, "tls.ca", "", "Use TLS, and trust the authorities in this PEM `file` instead of the system's.")
	flags.StringVar(&f.files.Cert, "tls.cert", "", "Use TLS, and present the client certificate in this PEM `file`.")
	flags.StringVar(&f.files.Key, "tls.key", "", "The `file` with the key of -tls.cert.")
}

// config returns the settings of a client for these masters.
func (f *loginFlags) config(masters []string) (cfg client.Config, err error) {
	cfg = client.Config{Masters: masters, DialTimeout: pause.Limit, AccessKey: os.Getenv(accessKeyVariable), SecretKey: os.Getenv(secretKeyVariable)}
	if (cfg.AccessKey == "") != (cfg.SecretKey == "") {
		return cfg, errors.New(accessKeyVariable + " and " + secretKeyVariable + " go together: one is missing")
	}
	if cfg.TLS, err = f.tlsConfig(); err != nil {
		return cfg, err
	}
	if cfg.TLS != nil || cfg.AccessKey != "" { // a secret that only lies here must not take their place
		cfg.Trust, err = f.Trust()
	} else {
		cfg.Trust, err = f.OfTool()
	}
	return cfg, err
}

// tlsConfig returns nil if nothing asks for TLS.
func (f *loginFlags) tlsConfig() (config *tls.Config, err error) {
	files, on := f.files, f.on || f.files != seaweed.HTTPS{}
	// What else is wrong with these settings is for servers to say.
	if settings, _ := seaweed.ReadSecurity(seaweed.SecurityDirs(), os.Environ()); settings != nil {
		theirs, enabled := settings.HTTPS["client"]
		files, on = cmp.Or(files, theirs), on || enabled
	}
	if !on {
		return nil, nil
	}
	config = &tls.Config{MinVersion: tls.VersionTLS12}
	if files.CA != "" {
		if config.RootCAs, err = cli.ReadAuthorities(files.CA); err != nil {
			return nil, cli.BadValue("tls.ca", err)
		}
	}
	if files.Cert+files.Key != "" {
		pair, err := cli.ReadKeyPair(files.Cert, files.Key)
		if err != nil {
			return nil, cli.BadValue("tls.cert", err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

// keyOfEnvironment is a filer.Config's Login. A filer that asks for a key also gets one that is set as clients of S3 have it.
func keyOfEnvironment(context.Context) (accessKey, secret string, err error) {
	for _, names := range [][2]string{{accessKeyVariable, secretKeyVariable}, node.KeyVariables[0], node.KeyVariables[1]} {
		if accessKey, secret = os.Getenv(names[0]), os.Getenv(names[1]); accessKey != "" && secret != "" {
			return accessKey, secret, nil
		}
	}
	return "", "", fmt.Errorf("the filer asks for a key: set %s and %s, or %s and %s, or give -secretFile",
		accessKeyVariable, secretKeyVariable, node.KeyVariables[0][0], node.KeyVariables[0][1])
}
