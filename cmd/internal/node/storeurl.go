package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	filerstore "weed/filer/store"
	"weed/filer/store/cassandra"
	"weed/internal/meta/capability"
	"weed/internal/meta/group"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/ops/migrate"
)

// checkFence keeps a server from starting on a store that takes part in a migration. A group is not asked: its members must run for the migration.
func (f *storeFlags) checkFence(ctx context.Context, s filerstore.Store) error {
	movable := capability.Of(s).Fence
	if movable == nil || f.group != nil {
		return nil
	}
	now, err := movable.Fence(ctx)
	if errors.Is(err, filerstore.ErrDamaged) { // a damaged store still serves what is intact
		return nil
	}
	return cmp.Or(err, now.Err())
}

// StoreURL names a metadata store in one text, for a tool. It stands for the flags of a filer, and has their checks.
type StoreURL struct {
	Text string

	name, passwordFile string
	stores             storeFlags
}

// Register adds the flags NAME and NAMEPasswordFile.
func (u *StoreURL) Register(flags *pflag.FlagSet, name, usage string) {
	u.name = name
	flags.StringVar(&u.Text, name, "", usage)
	cli.Secret.Set(flags, name, "")
	flags.StringVar(&u.passwordFile, name+"PasswordFile", "", "A `file` with the password of the database of -"+name+".")
}

// Check parses the text, and reads the files that it names. No error repeats a password.
func (u *StoreURL) Check(secret *SecretFlag) error {
	if err := u.parse(secret); err != nil {
		return cli.BadValue(u.name, err)
	}
	return nil
}

// Dir returns the directory of an embedded store, or "" for any other store.
func (u *StoreURL) Dir() string {
	if strings.Contains(u.Text, "://") {
		return ""
	}
	return u.Text
}

// keywordList matches the other form of libpq's connection strings, such as "host=db user=weed".
var keywordList = regexp.MustCompile(`^\s*\w+\s*=|password\s*=`)

func (u *StoreURL) parse(secret *SecretFlag) error {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	u.stores.register(flags, "", "", "")
	scheme, rest, isURL := strings.Cut(u.Text, "://")
	var values url.Values
	var err error
	switch {
	case !isURL && keywordList.MatchString(u.Text): // it would become a directory, and messages would show its password
		return errors.New("give PostgreSQL as a URL that begins with postgres://, or a directory of such a name with ./ before it")
	case (!isURL || scheme == "group") && u.passwordFile != "":
		return fmt.Errorf("this store has no password: leave -%sPasswordFile out", u.name)
	case !isURL:
		u.stores.dir = u.Text
	case scheme == "group":
		return u.parseGroup(strings.TrimSuffix(rest, "/"), secret)
	case scheme == "redis":
		values, err = databaseFlags(rest, "database")
	case scheme == "cassandra":
		values, err = databaseFlags(rest, "keyspace")
	case scheme == "postgres" || scheme == "postgresql":
		scheme, values, err = "postgres", url.Values{}, flags.Set("postgres", u.Text)
	default:
		err = errors.New("give a directory, or a URL that begins with group://, postgres://, redis:// or cassandra://")
	}
	if err != nil {
		return err
	}
	if u.passwordFile != "" {
		values.Set("passwordFile", u.passwordFile)
	}
	for name, list := range values {
		if flags.Lookup(scheme+"."+name) == nil {
			return fmt.Errorf("%.40q is no parameter: the parameters are the flags -%s.* of weed filer, without that prefix", name, scheme)
		}
		if flags.Set(scheme+"."+name, list[len(list)-1]) != nil {
			return fmt.Errorf("the value of %s is malformed: see -%s.%[1]s in weed filer -help", name, scheme)
		}
	}
	return cli.WithoutFlag("postgres", u.stores.check()) // this command has no flag of that name
}

// databaseFlags turns USER:PASSWORD@SERVERS/PATH?NAME=VALUE into values of flags. net/url takes no list of servers, and its errors repeat the password.
func databaseFlags(text, pathFlag string) (url.Values, error) {
	malformed := errors.New("the URL is malformed: its form is KIND://USER@HOST:PORT/" + strings.ToUpper(pathFlag) + "?NAME=VALUE, with special characters as %XX")
	text, query, _ := strings.Cut(text, "?")
	servers, path, _ := strings.Cut(text, "/")
	values, err := url.ParseQuery(query)
	// An @ after the servers means that a password has a / or a ?, and that a part of it would be taken for a server.
	if err != nil || strings.Contains(path+query, "@") {
		return nil, malformed
	}
	parts := map[string]string{pathFlag: strings.TrimSuffix(path, "/")}
	if at := strings.LastIndex(servers, "@"); at >= 0 {
		parts["username"], parts["password"], _ = strings.Cut(servers[:at], ":")
		servers = servers[at+1:]
	}
	for name, escaped := range parts {
		if value, err := url.PathUnescape(escaped); err != nil {
			return nil, malformed
		} else if value != "" {
			values.Set(name, value)
		}
	}
	if values.Set("server", servers); servers == "" {
		return nil, malformed
	}
	return values, nil
}

func (u *StoreURL) parseGroup(list string, secret *SecretFlag) error {
	peers := cli.SplitList(list)
	for i, peer := range peers {
		peers[i] = withPort(peer, fmt.Sprint(usualMasterPort))
		if err := cli.CheckHostPort(u.name, peers[i]); err != nil {
			return errors.New("a group is group://HOST:PORT,HOST:PORT, with the list of -peers")
		}
	}
	if len(peers) == 0 {
		return errors.New("group:// needs the list of -peers")
	}
	trust, err := secret.OfTool()
	if err == nil && trust == nil {
		err = errors.New("a group needs the cluster's secret: give -secretFile")
	}
	u.stores.group = &metadataGroup{trust: trust, cfg: group.Config{Peers: peers}}
	return err
}

// Open opens the store after Check. Only with create does it make a directory a new embedded store.
func (u *StoreURL) Open(ctx context.Context, create bool, log *slog.Logger) (migrate.Side, error) {
	host, _ := os.Hostname() // only a description
	side := migrate.Side{Location: u.stores.enrollment(cmp.Or(host, "localhost"), "").Location}
	if err := u.checkDir(create); err != nil {
		return side, cli.BadValue(u.name, err)
	}
	s, alone, err := u.stores.open(ctx, log)
	switch {
	case errors.Is(err, boltkv.ErrInUse):
		return side, fmt.Errorf("-%s: a process has %s open, and an embedded store can be fenced only while it is closed: stop its filer, gateway or server", u.name, u.Text)
	case errors.Is(err, cassandra.ErrNoSchema) && create:
		return side, fmt.Errorf("-%s: %w, or add ?createSchema=true to the URL", u.name, err)
	case err != nil:
		return side, fmt.Errorf("-%s: %w", u.name, err)
	}
	side.Store, side.Alone = s.(migrate.Store), alone
	return side, nil
}

func (u *StoreURL) checkDir(create bool) error {
	dir := u.stores.dir
	has := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, boltkv.FileName))
		return err == nil
	}
	switch {
	case dir == "":
		return nil
	case group.IsMember(dir):
		return fmt.Errorf("%s is one copy of a group: give group:// and the list of -peers, while the group runs", dir)
	case has(dir):
		return nil
	case has(filepath.Join(dir, "filer")):
		return fmt.Errorf("%s is the directory of weed server: its metadata is in %s", dir, filepath.Join(dir, "filer"))
	case !create:
		return fmt.Errorf("%s has no %s: give the filer's directory, or the URL of a store", dir, boltkv.FileName)
	}
	return nil
}
