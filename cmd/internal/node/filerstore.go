package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/filer"

	filerstore "weed/filer/store"
	"weed/filer/store/bolt"
	"weed/filer/store/cassandra"
	"weed/filer/store/redis"
	"weed/internal/meta/capability"
	"weed/internal/meta/format"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kv/pgkv"
	"weed/internal/meta/pgstore"
	"weed/internal/ops/seaweed"
)

// maxInlineMB is 1 TiB, which is more than one file should hold.
const maxInlineMB = 1 << 20

// storeFlags choose the store of a filer: the embedded one, or one server or cluster.
type storeFlags struct {
	// mayLeaveDir lets an empty database take the place of the embedded store in dir.
	mayLeaveDir bool

	prefix string
	flags  *pflag.FlagSet
	dir    string
	group  *metadataGroup // nil unless -peers keeps the metadata

	acceptEmpty bool
	inlineMB    int

	redis         redis.Config
	redisPassword cli.Password
	redisTLS      cli.TLSFlags

	cassandra         cassandra.Config
	cassandraServers  string
	cassandraPassword cli.Password
	cassandraTLS      cli.TLSFlags

	postgresURL      string
	postgresPassword cli.Password
	postgres         pgkv.Config
}

func (f *storeFlags) register(flags *pflag.FlagSet, prefix, dir, dirUsage string) {
	f.prefix, f.flags = prefix, flags
	flags.StringVar(&f.dir, prefix+"dir", dir, dirUsage)
	flags.BoolVar(&f.acceptEmpty, prefix+acceptEmptyFlag, false, "Start even if the metadata store is empty and replaces a store that had files or objects of "+
		"this cluster. Give it for one start only, on the command line.")
	cli.Confirms.Set(flags, prefix+acceptEmptyFlag, "")
	flags.IntVar(&f.inlineMB, prefix+"inlineMB", boltkv.DefaultInlineBytes>>20, "Store S3 objects of up to 4 KiB in the embedded metadata store "+
		"until the metadata has this size in `MB`, and then in volumes. With 0 they go to volumes from the start.")
	flags.StringVar(&f.redis.Addr, prefix+"redis.server", "", "Store the metadata in the Redis server at this `host:port`, which filers can share. The "+
		"default port is 6379.")
	flags.IntVar(&f.redis.Database, prefix+"redis.database", 0, "The `number` of the database of the Redis server.")
	flags.StringVar(&f.redis.Prefix, prefix+"redis.keyPrefix", redis.DefaultPrefix, "The `text` that all keys begin with. With different prefixes, one Redis "+
		"server can hold several stores.")
	flags.StringVar(&f.redis.Username, prefix+"redis.username", "", "The Redis ACL `user` to log in as. Without it, Redis uses its default user.")
	f.redisTLS.Register(flags, prefix+"redis.", "the Redis server", "Its certificate has to be for the host of -"+prefix+"redis.server.")
	f.redisPassword = cli.Password{Env: "WEED_REDIS_PASSWORD"}
	f.redisPassword.Register(flags, prefix+"redis.password", "the Redis server")

	flags.StringVar(&f.cassandraServers, prefix+"cassandra.server", "", "Store the metadata in Cassandra, which filers can share. Give a comma `list` of some "+
		"nodes, each as host:port. The default port is 9042.")
	flags.StringVar(&f.cassandra.Keyspace, prefix+"cassandra.keyspace", cassandra.DefaultKeyspace, "The `name` of the keyspace.")
	flags.BoolVar(&f.cassandra.CreateSchema, prefix+"cassandra.createSchema", false, "Create the keyspace and its tables if they do not exist.")
	flags.StringVar(&f.cassandra.Replication, prefix+"cassandra.replication", "", "With -"+prefix+"cassandra.createSchema: the "+
		"replication of a new keyspace in `CQL`, such as {'class':'NetworkTopologyStrategy','dc1':3}; one copy by default.")
	flags.StringVar(&f.cassandra.LocalDC, prefix+"cassandra.localDC", "", "Use only the replicas in the data center of this `name` (LOCAL_QUORUM, "+
		"LOCAL_SERIAL). All filers of the store must run there, with the same flag.")
	flags.StringVar(&f.cassandra.Username, prefix+"cassandra.username", "", "The `user` to log in as, none by default.")
	f.cassandraPassword = cli.Password{Env: "WEED_CASSANDRA_PASSWORD"}
	f.cassandraPassword.Register(flags, prefix+"cassandra.password", "the Cassandra user")
	f.cassandraTLS.Register(flags, prefix+"cassandra.", "the Cassandra nodes", "The certificate of each has to be for its address.")

	flags.StringVar(&f.postgresURL, prefix+"postgres", "", "Store the metadata in the PostgreSQL database at this `URL`, which filers can share, such as "+
		"postgres://weed@db1,db2/weed?sslmode=verify-full. The PG variables of the environment supply what the URL lacks.")
	cli.Secret.Set(flags, prefix+"postgres", "") // the URL may have a password
	f.postgresPassword = cli.Password{Env: "WEED_POSTGRES_PASSWORD"}
	f.postgresPassword.Register(flags, prefix+"postgres.password", "the PostgreSQL user")
}

// isExternal reports whether a database keeps the metadata.
func (f *storeFlags) isExternal() bool {
	return f.redis.Addr != "" || f.cassandraServers != "" || f.postgresURL != ""
}

// check checks the flags and reads the files that they name.
func (f *storeFlags) check() error {
	if f.redis.Addr != "" && f.cassandraServers != "" {
		return fmt.Errorf("a filer has one store: give one of -%[1]sredis.server and -%[1]scassandra.server", f.prefix)
	}
	if f.postgresURL != "" && (f.redis.Addr != "" || f.cassandraServers != "") {
		return fmt.Errorf("a filer has one store: give -%[1]spostgres without -%[1]sredis.server and -%[1]scassandra.server", f.prefix)
	}
	errs := []error{f.orphan("redis.", "redis.server"), f.orphan("cassandra.", "cassandra.server"), f.orphan("postgres.", "postgres")}
	if f.inlineMB < 0 || f.inlineMB > maxInlineMB {
		errs = append(errs, fmt.Errorf("-%sinlineMB: %d is not a size in MB from 0 to %d", f.prefix, f.inlineMB, maxInlineMB))
	}
	switch {
	case f.postgresURL != "":
		errs = append(errs, f.checkPostgres())
	case f.cassandraServers != "":
		errs = append(errs, f.checkCassandra())
	case f.redis.Addr != "":
		errs = append(errs, f.checkRedis())
	case f.dir == "":
		errs = append(errs, fmt.Errorf("-%sdir: a directory is needed", f.prefix))
	}
	return errors.Join(errs...)
}

func (f *storeFlags) checkPostgres() error {
	password, err := f.postgresPassword.Read()
	if err != nil {
		return err
	}
	if f.postgres, err = pgkv.ParseConfig(f.postgresURL, password); err != nil {
		return cli.BadValue(f.prefix+"postgres", err)
	}
	return nil
}

func (f *storeFlags) checkRedis() (err error) {
	f.redis.Addr = withPort(f.redis.Addr, "6379")
	errs := []error{cli.CheckHostPort(f.prefix+"redis.server", f.redis.Addr), nil, nil}
	if f.redis.Database < 0 {
		errs = append(errs, fmt.Errorf("-%sredis.database: give 0 or more", f.prefix))
	}
	if f.redis.Prefix == "" {
		errs = append(errs, fmt.Errorf("-%sredis.keyPrefix: a text is needed", f.prefix))
	}
	f.redis.Password, errs[1] = f.redisPassword.Read()
	f.redis.TLS, errs[2] = f.redisTLS.Read()
	if f.redis.Username != "" && f.redis.Password == "" {
		errs = append(errs, fmt.Errorf("-%[1]sredis.username needs a password: give -%[1]sredis.passwordFile", f.prefix))
	}
	return errors.Join(errs...)
}

func (f *storeFlags) checkCassandra() error {
	errs := make([]error, 4, 6)
	f.cassandra.Hosts = cli.SplitList(f.cassandraServers)
	if len(f.cassandra.Hosts) == 0 {
		errs[0] = fmt.Errorf("-%scassandra.server: at least one node is needed", f.prefix)
	}
	for i, host := range f.cassandra.Hosts {
		f.cassandra.Hosts[i] = withPort(host, "9042")
		errs[0] = cmp.Or(errs[0], cli.CheckHostPort(f.prefix+"cassandra.server", f.cassandra.Hosts[i]))
	}
	if !cassandra.ValidKeyspace(f.cassandra.Keyspace) {
		errs[1] = fmt.Errorf("-%scassandra.keyspace: %q is not a valid name: give a lower-case letter, then letters, digits and _, at most 48 in all",
			f.prefix, f.cassandra.Keyspace)
	}
	f.cassandra.Password, errs[2] = f.cassandraPassword.Read()
	f.cassandra.TLS, errs[3] = f.cassandraTLS.Read()
	if f.cassandra.Replication != "" && !f.cassandra.CreateSchema {
		errs = append(errs, fmt.Errorf("-%[1]scassandra.replication is for -%[1]scassandra.createSchema", f.prefix))
	}
	if f.cassandra.Username == "" && (f.given("cassandra.password") || f.given("cassandra.passwordFile")) {
		errs = append(errs, fmt.Errorf("-%[1]scassandra.password needs -%[1]scassandra.username", f.prefix))
	}
	return errors.Join(errs...)
}

// withPort adds a port to a host that stands without one.
func withPort(host, port string) string {
	if strings.Contains(host, ":") {
		return host
	}
	return host + ":" + port
}

// given reports whether a flag stands on the command line with a value that is not empty.
func (f *storeFlags) given(name string) bool {
	flag := f.flags.Lookup(f.prefix + name)
	return flag.Changed && flag.Value.String() != ""
}

// orphan refuses flags of a store that is not chosen.
func (f *storeFlags) orphan(group, chooser string) (err error) {
	if f.given(chooser) {
		return nil
	}
	f.flags.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed && strings.HasPrefix(flag.Name, f.prefix+group) && flag.Name != f.prefix+chooser {
			err = fmt.Errorf("-%s needs -%s%s", flag.Name, f.prefix, chooser)
		}
	})
	return err
}

// options returns what the store is opened with, alone or as a member of a group.
func (f *storeFlags) options() filerstore.Options {
	opts := filer.StoreOptions()
	if opts.InlineBytes = int64(f.inlineMB) << 20; f.inlineMB == 0 {
		opts.InlineBytes = -1 // in the options, 0 means the default
	}
	return opts
}

// open opens the store. alone says that no other filer can use it meanwhile.
func (f *storeFlags) open(ctx context.Context, log *slog.Logger) (s filerstore.Store, alone bool, err error) {
	opts := f.options()
	opts.Log = log
	switch {
	case f.group != nil:
		return f.group.client(), false, nil
	case f.postgresURL != "":
		s, err = pgstore.Open(ctx, f.postgres, opts)
		return s, false, err
	case f.cassandraServers != "":
		s, err = cassandra.Open(ctx, f.cassandra, opts)
		return s, false, err
	case f.redis.Addr != "":
		r, err := redis.Open(ctx, f.redis, opts)
		if err != nil {
			return nil, false, err
		}
		for _, warning := range r.Warnings(ctx) {
			log.Warn(warning)
		}
		return r, false, nil
	}
	if err = checkForeignTree(f.dir); err != nil {
		return nil, false, err
	}
	embedded, err := bolt.Open(f.dir, opts)
	if err != nil {
		return nil, false, err
	}
	if err := embedded.Damage(); err != nil {
		log.Error(filerstore.DamageAdvice, "error", err)
	}
	return embedded, true, nil
}

// beginFormat gives a new store the latest format, before a server uses the store. In a group the leader does that.
func (f *storeFlags) beginFormat(ctx context.Context, s filerstore.Store, log *slog.Logger) error {
	if f.group != nil {
		return nil
	}
	switch err := format.Begin(ctx, s, capability.Of(s).Census); {
	case errors.Is(err, format.ErrInUse):
		log.Warn(format.KeptAdvice, "reason", err)
	case err != nil && !errors.Is(err, filerstore.ErrDamaged): // a damaged store is not new, and still serves what is intact
		return fmt.Errorf("set up the metadata store: %w", err)
	}
	return nil
}

// checkForeignTree refuses to begin an empty tree where a filer of SeaweedFS has one: its users would miss all their files.
// Its LevelDB lies in the directory that it was given, or in that of `weed server`, which is the one above ours.
func checkForeignTree(dir string) error {
	if _, err := os.Stat(filepath.Join(dir, "filer.db")); err == nil {
		return nil // there is a tree of ours already
	}
	for _, place := range []string{dir, filepath.Dir(filepath.Clean(dir))} {
		for _, name := range []string{"filerldb2", "filerldb3", "filerldb"} {
			found := filepath.Join(place, name)
			if _, err := os.Stat(found + seaweed.SavedSuffix); err == nil {
				cli.NewLogger().Warn("the filer is empty until SeaweedFS's metadata is loaded: run fs.meta.load in weed shell", "file", found+seaweed.SavedSuffix)
			} else if name == seaweed.LevelDBName && seaweed.IsLevelDB(found) {
				return fmt.Errorf("%s holds the metadata of a SeaweedFS filer. This saves it, and says how to load it: weed takeover -filer=%s -yes", found, cli.ForShell(found))
			} else if info, err := os.Stat(found); err == nil && info.IsDir() {
				return fmt.Errorf("%s holds the metadata of a SeaweedFS filer. To take it over:\n"+
					"  1. In the shell of SeaweedFS, while it runs: fs.meta.save -o tree.meta /\n"+
					"  2. Stop SeaweedFS, move %[1]s elsewhere, and start this filer again\n"+
					"  3. weed shell -c 'fs.meta.load tree.meta'", found)
			}
		}
	}
	return nil
}
