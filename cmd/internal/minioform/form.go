// Package minioform translates MinIO's command line, "server DIRECTORY...", and its variables into the flags of weed server.
//
// It refuses what it can't translate, and whatever asks for a protection that weed would not give. The same input gives the same flags
// at every start of a store, and in each of its processes.
package minioform

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/settings"
)

// A Line is a translated command line.
type Line struct {
	Args  []string
	Key   [2]string // the root user and its password; empty if none is given
	Notes []string  // for the operator
}

// form is a command line in MinIO's form, while it is translated.
type form struct {
	Line
	process settings.Process
	dirs    []string
	options map[string]string // MinIO's flags
	ours    []string          // weed's own flags, which pass unchanged
	given   map[string]string // see Server.Given
}

// Server knows the flags of weed server.
type Server interface {
	// TakesValue reports whether a flag needs a value.
	TakesValue(flag string) bool
	// Given returns the values that the user has set, by the names of their flags: with these arguments, in variables or in a file.
	Given(args []string) map[string]string
	// CommandFor returns what somebody who types "weed server WORD" wants to run, or "" if the word is no command.
	CommandFor(word string) string
}

// options are MinIO's flags, and say whether they take a value.
var options = map[string]bool{"address": true, "console-address": true, "certs-dir": true, "S": true, "config": true, "config-dir": true, "C": true,
	"ftp": true, "quiet": false, "anonymous": false, "json": false, "compat": false, "no-compat": false}

// Translate returns nil unless the arguments are in MinIO's form.
func Translate(args []string, p settings.Process, server Server) (*Line, error) {
	f := &form{process: p, options: map[string]string{}}
	if len(args) > 0 && args[0] == "minio" { // the entry point of MinIO's image allows it
		args = args[1:]
	}
	if !f.read(args, server.TakesValue) {
		return nil, nil
	}
	if err := f.refuseCommand(server); err != nil {
		return nil, err
	}
	f.given = server.Given(f.ours)
	if len(f.dirs) == 0 {
		f.dirs = strings.Fields(f.variable("MINIO_VOLUMES"))
	}
	f.Args = []string{"server"}
	for _, step := range []func() error{f.checkOptions, f.placeData, f.listen, f.findCertificate, f.readVariables, f.readKey} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	f.Args = append(f.Args, f.ours...)
	f.Notes = slices.Insert(f.Notes, 0, "MinIO's command line means here: weed "+cli.ShownLine(f.Args))
	return &f.Line, nil
}

// read sorts the arguments, and reports whether they are in MinIO's form.
func (f *form) read(args []string, takesValue func(flag string) bool) bool {
	isServer := false
	for i := 0; i < len(args); i++ {
		arg := args[i]
		name, value, hasValue := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		needsValue, isTheirs := options[name]
		switch {
		case !strings.HasPrefix(arg, "-") && !isServer:
			if isServer = arg == "server"; !isServer {
				return false
			}
		case !strings.HasPrefix(arg, "-"):
			if hasValue || arg == "true" || arg == "false" || arg == "" { // a mistyped flag must not become a directory
				return false
			}
			f.dirs = append(f.dirs, arg)
		case name == "dir", name == "disks", name == "h", name == "help":
			return false
		case isTheirs:
			if needsValue && !hasValue && i+1 < len(args) {
				i, value = i+1, args[i+1]
			}
			f.options[name] = value
		default:
			if f.ours = append(f.ours, arg); !hasValue && takesValue(name) && i+1 < len(args) {
				i, f.ours = i+1, append(f.ours, args[i+1])
			}
		}
	}
	return isServer && len(f.dirs)+len(f.options) > 0
}

// refuseCommand keeps a mistyped command, such as "weed server status", from starting a new store in a directory of that name.
func (f *form) refuseCommand(server Server) error {
	for name := range f.options {
		if options[name] { // such as an address, which only a start takes. A switch like --json also fits a command
			return nil
		}
	}
	for _, word := range f.dirs {
		if command := server.CommandFor(word); command != "" {
			if info, err := os.Stat(f.path(word)); err != nil || !info.IsDir() {
				return cli.UsageErrorf("did you mean %q? To start a new store in a directory of that name, write ./%s", command, word)
			}
		}
	}
	return nil
}

func (f *form) add(flags ...string) { f.Args = append(f.Args, flags...) }

// addUnlessGiven turns a switch on, unless the user has set it.
func (f *form) addUnlessGiven(name string) {
	if f.given[name] == "" {
		f.add("-" + name)
	}
}

func (f *form) note(format string, args ...any) {
	f.Notes = append(f.Notes, fmt.Sprintf(format, args...))
}

func (f *form) variable(name string) string {
	for _, line := range f.process.Environment {
		if value, is := strings.CutPrefix(line, name+"="); is {
			return value
		}
	}
	return ""
}

// path returns where this process finds a path of the server's process.
func (f *form) path(name string) string {
	if f.process.Dir == "" || filepath.IsAbs(name) {
		return name
	}
	return f.process.Dir + "/" + name
}

func (f *form) checkOptions() error {
	for name, instead := range map[string]string{"ftp": "weed has no FTP server", "config": "give the directories and the addresses as arguments"} {
		if _, given := f.options[name]; given {
			return cli.UsageErrorf("--%s of MinIO is not supported: %s", name, instead)
		}
	}
	if _, given := f.options["json"]; given {
		f.add("-logFormat=json")
	}
	return nil
}

// listen opens S3 and the console where MinIO would. The other ports are closed by -readTokens, and share the console's address.
// MinIO listens on all addresses by default. An address that the user has given to weed takes the place of that default.
func (f *form) listen() error {
	host, port, err := f.address("address", "MINIO_ADDRESS", ":9000")
	if err != nil {
		return err
	}
	console, consolePort, err := f.address("console-address", "MINIO_CONSOLE_ADDRESS", net.JoinHostPort(host, "9333"))
	if err != nil {
		return err
	}
	closedBy := ""
	if isOff(f.variable("MINIO_BROWSER")) {
		console, closedBy = "127.0.0.1", "MINIO_BROWSER=off"
	} else if isLoopback(console) && f.options["console-address"]+f.variable("MINIO_CONSOLE_ADDRESS") != "" {
		closedBy = "a --console-address on loopback"
	}
	own := cmp.Or(f.given["ip.bind"], f.given["ip"])
	if own != "" && isAnywhere(host) {
		if f.options["address"]+f.variable("MINIO_ADDRESS") != "" && f.given["s3.ip.bind"] == "" && !isAnywhere(own) {
			f.note("S3 listens only on %s, because -ip and -ip.bind win over MinIO's address. To listen on all addresses, give -ip.bind=0.0.0.0", own)
		}
		host = own
	}
	f.add("-s3", "-s3.port="+port)
	if f.given["s3.ip.bind"] == "" {
		f.add("-s3.ip.bind=" + host)
	}
	f.add("-s3.dropSlash")
	f.placeConsole(console, own, closedBy)
	if f.options["console-address"]+f.variable("MINIO_CONSOLE_ADDRESS")+f.given["master.port"] != "" {
		f.add("-master.port=" + consolePort)
	}
	f.add("-readTokens")
	f.addUnlessGiven("s3.ignoreAcls")
	f.addUnlessGiven("s3.largeCopies")
	f.addUnlessGiven("s3.bucketDirs")
	if f.given["peers"] == "" && f.given["s3"] != "false" { // MinIO opens no other ports, so its users have not kept ours free
		f.addUnlessGiven("movePorts")
	}
	return nil
}

// placeConsole chooses between MinIO's host for the console and the address that the user has given to weed, which may be "".
// closedBy names the setting that keeps other machines from the console, if there is one.
func (f *form) placeConsole(host, own, closedBy string) {
	ip, bind := f.given["ip"], f.given["ip.bind"]
	contradicts := closedBy != "" && (ip != "" && !isLoopback(ip) || bind != "" && !isLoopback(bind))
	if contradicts && f.given["peers"] != "" { // a refusal would stop a working cluster at its upgrade
		f.note("%s has no effect, because the machines of -peers need the console's port. The console asks for a key", closedBy)
		return
	} else if closedBy != "" {
		f.note("with %s, only this machine reaches the console, and the ports of the master, the volume server and the filer", closedBy)
	}
	switch {
	case contradicts:
		f.ours = append(f.ours, "-ip="+host, "-ip.bind="+host) // the last flag wins
	case isLoopback(own) && own != host: // nothing is narrower
	case isAnywhere(host):
		if own == "" {
			f.add("-ip.bind=" + host)
		}
	case bind == "" || ip == "" && (bind == host || isAnywhere(bind)): // the servers must reach each other at -ip
		f.add("-ip=" + host) // this wins over a variable and a file, but not over the user's flag
	}
}

func isLoopback(host string) bool {
	return host == "localhost" || net.ParseIP(cli.PlainHost(host)).IsLoopback()
}

func isAnywhere(host string) bool { return net.ParseIP(cli.PlainHost(host)).IsUnspecified() }

func (f *form) address(option, variable, usual string) (host, port string, err error) {
	text := cmp.Or(f.options[option], f.variable(variable), usual)
	// Compose and systemd may leave the quotes of a shell's command line in the argument.
	if host, port, err = net.SplitHostPort(strings.Trim(text, `"'`)); err != nil {
		return "", "", cli.UsageErrorf("--%s: %q is not host:port or :port", option, text)
	}
	return cmp.Or(host, "0.0.0.0"), port, nil
}

// findCertificate turns TLS on if MinIO would. The default directory is in the user's home, and MinIO's image has another user than ours.
// So the start always says when it has found no certificate.
func (f *form) findCertificate() error {
	dir := filepath.Join(f.variable("HOME"), ".minio/certs")
	if config := cmp.Or(f.options["config-dir"], f.options["C"]); config != "" {
		dir = filepath.Join(config, "certs")
	}
	named := cmp.Or(f.options["certs-dir"], f.options["S"])
	dir = cmp.Or(named, dir)
	cert := filepath.Join(dir, "public.crt")
	// A named directory that can't be read may have a certificate, so the start has to fail.
	if _, err := os.Stat(f.path(cert)); err == nil || named != "" && !os.IsNotExist(err) {
		f.add("-tls.cert="+cert, "-tls.key="+filepath.Join(dir, "private.key"))
	} else {
		f.note("%s has no public.crt, so MinIO's settings turn no TLS on. --certs-dir names another directory", dir)
	}
	entries, _ := os.ReadDir(f.path(dir)) // a directory that can't be read was reported above
	for _, entry := range entries {
		below := filepath.Join(dir, entry.Name())
		if entry.Name() == "CAs" {
			if authorities, _ := os.ReadDir(f.path(below)); len(authorities) > 0 {
				f.note("the authorities in %s are not used: name that directory in SSL_CERT_DIR", below)
			}
			continue
		}
		// Kubernetes keeps the files of a mounted secret in directories that begin with two dots.
		if _, err := os.Stat(f.path(filepath.Join(below, "public.crt"))); !strings.HasPrefix(entry.Name(), "..") && (err == nil || os.IsPermission(err)) {
			f.note("the certificate in %s is not used: weed serves one certificate. Give --certs-dir %[1]s, or put a certificate for all names into %s", below, dir)
		}
	}
	return nil
}
