package node

import (
	"cmp"
	"errors"
	"log/slog"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
)

// exposureFlags say whether a store that other machines can reach is meant to be open.
type exposureFlags struct{ closed, open bool }

func (f *exposureFlags) register(flags *pflag.FlagSet, wholeStore bool) {
	if wholeStore {
		flags.BoolVar(&f.closed, "closed", false, "Require a key or the cluster's secret for everything but health checks, lookups and reading a blob by its file id. "+
			"Without -secretFile, the server uses the secret that it has created as cluster.secret in its directory. Use this flag when -ip is not on loopback.")
	}
	flags.BoolVar(&f.open, "open", false, "Confirm that everybody who can reach this server may read, write and delete without a key. This only turns "+
		"the warnings and the alert off.")
}

// check refuses flags that contradict each other.
func (f *exposureFlags) check(secret *SecretFlag) error {
	switch {
	case f.closed && f.open:
		return errors.New("-closed and -open contradict each other: leave one out")
	case f.closed && secret.optional:
		return errors.New("-closed and -secretOptional contradict each other: leave -closed out until all servers have the secret")
	case f.open && secret.isGiven() && !secret.optional:
		return errors.New("-open has no effect with a secret, which closes the server: leave -open out, or add -secretOptional")
	}
	return nil
}

// listensAt returns the host on which all servers of the process listen, except perhaps the S3 gateway.
func (f *nodeFlags) listensAt() string { return cmp.Or(cli.PlainHost(f.bind), cli.PlainHost(f.ip)) }

// willBeClosed reports whether the servers require the secret or a key, once `weed server` has read its own secret.
func (p *protection) willBeClosed() bool {
	if p.guard.Trust != nil {
		return p.guard.Closed()
	}
	return p.exposure.closed || p.settings.Closes != "" || p.guard.ReadTokens
}

// isExposed reports whether other machines can use the servers without a key, and nobody has confirmed that. A -whiteList does not
// help, because everybody can still read.
func (p *protection) isExposed() bool {
	return p.beyondLoopback && !p.exposure.open && !p.willBeClosed() && !p.clientFiles().requireClient
}

// closingAdvice says how to close the servers of this process.
func (f *nodeFlags) closingAdvice() string {
	switch {
	case f.secret.optional:
		return "start it without -secretOptional"
	case f.wholeStore:
		return "add -closed"
	}
	return `create a secret with "weed secret", and give it to all servers with -secretFile`
}

// warnOpen reports a server that other machines can reach, and that lets everybody do everything. With S3 that is an error: the keys
// of the S3 port make the store look protected.
func (f *nodeFlags) warnOpen(hasS3 bool, logger *slog.Logger) {
	remedy := f.closingAdvice() + ". If the server is meant to be open, add -open"
	switch {
	case !f.protected.isExposed():
	case hasS3:
		logger.Error("the S3 keys do not protect this store: anyone who can reach its other ports may read and delete all objects",
			"address", f.listensAt(), "remedy", remedy)
	case f.whiteList == "":
		logger.Warn("anyone who can reach this server may read, write, delete and administer", "address", f.listensAt(), "remedy", remedy)
	}
}
