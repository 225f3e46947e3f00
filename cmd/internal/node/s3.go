package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/filer"
	"weed/filer/objects"

	filerstore "weed/filer/store"
	"weed/internal/bucket/lifecycle"
	"weed/internal/http/httpx"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/wire"
	"weed/s3"
	"weed/s3/access"

	s3request "weed/s3/request"
	"weed/shell"
)

// s3Flags are the flags of an S3 gateway. Their names begin with prefix: nothing, or "s3." within the servers that run one.
type s3Flags struct {
	prefix       string
	on           bool
	port         int
	bind         string
	origins      string
	cert, key    string
	domainName   string
	config       string
	buckets      string
	uploadTime   time.Duration
	lifecycleDay time.Duration
	acls         bool
	dropSlash    bool
	ignoreACLs   bool
	largeCopies  bool
	ignoreAwsKey bool
	website      websiteFlags
}

func (f *s3Flags) register(flags *pflag.FlagSet, prefix string) {
	f.prefix = prefix
	if prefix != "" { // `weed s3` is one, and has the address of nodeFlags
		flags.BoolVar(&f.on, "s3", false, "Also run an S3 gateway, on -s3.port.")
		flags.StringVar(&f.origins, prefix+"allowedOrigins", "", "A comma `list` of origins whose pages may use buckets without CORS rules, or * for all. "+
			"It applies to the S3 port alone. The default is -allowedOrigins.")
		flags.StringVar(&f.bind, prefix+"ip.bind", "", "The `address` on which the S3 gateway listens. The default is -ip.bind.")
	}
	flags.IntVar(&f.port, prefix+"port", 8333, "The `port` on which the S3 gateway listens.")
	flags.StringVar(&f.cert, prefix+"cert", "", "Serve S3 over TLS with the certificate in this PEM `file`, which is reloaded "+
		"when it changes. The default is -tls.cert.")
	flags.StringVar(&f.key, prefix+"key", "", "The `file` with the key of -"+prefix+"cert.")
	flags.StringVar(&f.domainName, prefix+"domainName", "", "A comma `list` of domains for virtual-hosted-style requests. "+
		"With s3.example.com, the host photos.s3.example.com is the bucket photos.")
	flags.StringVar(&f.config, prefix+"config", "", "A JSON `file` with the identities that may use S3: their keys and actions. SIGHUP reloads it.")
	flags.BoolVar(&f.ignoreAwsKey, prefix+"ignoreAwsKey", false, "Make no administrator of the key in AWS_ACCESS_KEY_ID. Backups still use that key.")
	flags.StringVar(&f.buckets, prefix+"buckets", "", "A comma `list` of buckets to create at the start.")
	flags.BoolVar(&f.acls, prefix+"acls", false, "Enable ACLs in new buckets, for applications that send public-read with their uploads.")
	flags.BoolVar(&f.ignoreACLs, prefix+"ignoreAcls", false, "Accept uploads with public-read in buckets without ACLs, as MinIO does. The objects stay private.")
	flags.BoolVar(&f.largeCopies, prefix+"largeCopies", false, "Let CopyObject copy more than 5 GiB, as MinIO does.")
	flags.BoolVar(&f.dropSlash, prefix+"dropSlash", false, "Let new buckets drop the leading slash of a key, as MinIO does.")
	flags.DurationVar(&f.lifecycleDay, prefix+"lifecycleDay", lifecycle.Day, "The `time` that a day lasts in lifecycle rules, from 1s to 24h. "+
		"Only for tests: a shorter day deletes objects early, in all buckets. Object locks are not affected.")
	flags.DurationVar(&f.uploadTime, prefix+"uploadTime", 7*24*time.Hour, "Remove an unfinished multipart upload when no part has "+
		"arrived for this `time`. The minimum is 1h.")
	f.website.register(flags, prefix)
}

// gateway is what s3Flags mean. A filer without one has its keys all the same: it asks for them below buckets.
type gateway struct {
	alone   bool // the process has no filer
	serves  bool
	address string // that others are told
	cfg     s3.Config
	origins *httpx.Origins  // of its own flag, or nil
	keys    *identityLoader // of the flags and the environment; there may be none
	dir     string          // that the first key is kept in
	// uploadTime is after how long an unfinished upload is removed to which no part has come.
	uploadTime time.Duration
	// secret is that of the cluster, nil if there is none; with it the masters keep the keys.
	secret  func() (*secret.Secret, error)
	trust   *trust.Trust // of the masters; nil for open ones
	masters []string
	welcome *welcome // shows the first key; nil unless `weed server` runs in a terminal
	// bucketsCreated is for s3.Deps. It may be nil.
	bucketsCreated func()
}

// parse checks the flags and reads the files that they name. Without -s3 only keys count.
func (f *s3Flags) parse(n node) (*gateway, error) {
	if f.prefix != "" && !f.on {
		_, secretErr := n.secret.given()
		keys, err := f.identities(&n.files)
		if err != nil && f.config == "" { // half a key in the environment, which may be there for something else
			err = nil
		}
		return &gateway{secret: n.secret.Find, keys: keys}, errors.Join(secretErr, err)
	}
	host := n.bind
	errs := []error{cli.CheckPort(f.prefix+"port", f.port)}
	if f.bind != "" {
		host = cli.PlainHost(f.bind)
		errs = append(errs, cli.CheckHost(f.prefix+"ip.bind", host, true))
	}
	if f.uploadTime < time.Hour { // the filer looks for them once an hour
		errs = append(errs, cli.BadValue(f.prefix+"uploadTime", fmt.Errorf("%v is too short: give 1h or more", f.uploadTime)))
	}
	if f.lifecycleDay < time.Second || f.lifecycleDay > lifecycle.Day {
		errs = append(errs, cli.BadValue(f.prefix+"lifecycleDay", fmt.Errorf("%v is out of range: give 1s to 24h", f.lifecycleDay)))
	}
	g := &gateway{serves: true, address: f.service(n).Address, secret: n.secret.Find, uploadTime: f.uploadTime,
		cfg: s3.Config{Bind: net.JoinHostPort(host, strconv.Itoa(f.port)), IdleTimeout: n.idle, LifecycleDay: f.lifecycleDay, ACLs: f.acls,
			DropsSlash: f.dropSlash, IgnoresACLs: f.ignoreACLs, LargeCopies: f.largeCopies, Buckets: cli.SplitList(f.buckets)}}
	for _, name := range g.cfg.Buckets {
		if err := s3request.CheckBucketName(name); err != nil {
			errs = append(errs, cli.BadValue(f.prefix+"buckets", fmt.Errorf("%s: %w", name, err)))
		}
	}
	g.cfg.Domains = []string{"localhost"} // some SDKs make bucket.localhost of it
	for _, name := range cli.SplitList(f.domainName) {
		errs = append(errs, cli.CheckHost(f.prefix+"domainName", name, false))
		g.cfg.Domains = append(g.cfg.Domains, strings.ToLower(name))
	}
	var err error
	if f.origins != "" {
		if g.origins, err = httpx.ParseOrigins(f.origins); err != nil {
			errs = append(errs, fmt.Errorf("-%s%s", f.prefix, strings.TrimPrefix(err.Error(), "-")))
		}
	}
	files, name := n.clientFiles(), "tls.cert"
	if f.cert+f.key != "" {
		files.cert, files.key, name = f.cert, f.key, f.prefix+"cert"
	}
	if g.cfg.TLS, err = n.files.tlsConfig(files); err != nil {
		errs = append(errs, cli.BadValue(name, err))
	}
	g.cfg.Website, err = f.website.parse(host, g.cfg.TLS, &n.files)
	errs = append(errs, err)
	_, secretErr := n.secret.given()
	g.keys, err = f.identities(&n.files)
	return g, errors.Join(append(errs, secretErr, err)...)
}

// identities loads those of the file and of the environment. After an error, the loader has none.
func (f *s3Flags) identities(files *reloader) (*identityLoader, error) {
	l := &identityLoader{file: f.config, flag: f.prefix + "config", ignoreAwsKey: f.ignoreAwsKey}
	l.loaded.Store(access.NewIdentities())
	if f.config == "" {
		return l, l.reload()
	}
	files.identities = l
	return l, files.atStart(l.reload(), f.config)
}

// keyFile is the name of the file that holds the first key.
const keyFile = "s3.credentials"

// firstKey adds the key that an earlier start has made. Without any key it makes one, and shows it to who sits there.
func (g *gateway) firstKey(shared bool, out io.Writer, logger *slog.Logger) error {
	path := filepath.Join(g.dir, keyFile)
	key, found, err := s3.ReadKey(path)
	if err != nil {
		return err
	}
	if found {
		if err := g.keys.addFirstKey(key); err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		logger.Info("a key for S3 clients is in a file", "file", path)
	}
	switch {
	case g.keys.HasKeys() || !g.serves:
		return nil
	case shared: // each would make its own
		return errors.New("S3 gateways that may share a store need the same keys: give each the -secretFile of the cluster, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or name a file of identities")
	}
	if key, err = s3.MakeKey(path); err != nil {
		return fmt.Errorf("create a first key for S3 clients: %w", err)
	}
	logger.Info("a first key for S3 clients was created", "file", path)
	g.show(key, "It is saved in "+path, out)
	return g.keys.addFirstKey(key)
}

// show shows a first key on a terminal, and where it is found later. It reports whether there is a terminal.
func (g *gateway) show(key s3.Key, later string, out io.Writer) bool {
	if !shell.IsTerminal() {
		return false
	}
	scheme := "http"
	if g.cfg.TLS != nil {
		scheme = "https"
	}
	_, err := fmt.Fprintf(out, "\nThis is the first key for S3 clients. %s.\n\n"+
		"  export AWS_ACCESS_KEY_ID=%s AWS_SECRET_ACCESS_KEY=%s AWS_ENDPOINT_URL=%s://%s\n"+
		"  aws s3 mb s3://photos\n\n", later, key.AccessKey, key.Secret, scheme, reachable(g.cfg.Bind))
	return err == nil
}

// reachable is an address to listen on as one to connect to.
func reachable(bind string) string {
	host, port, err := net.SplitHostPort(bind)
	if ip := net.ParseIP(host); err == nil && ip != nil && ip.IsUnspecified() {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return bind
}

// backend is a filer.Backend, or a filer.Filer that shares its backend with the gateway.
type backend interface {
	Buckets() (*objects.Buckets, error)
	Sites() filer.SitePort
	Run(context.Context) error
}

// run runs a backend and a gateway on it until ctx ends or one of them fails. The gateway drains first.
func (g *gateway) run(ctx context.Context, core backend, keys *gatewayKeys, deps s3.Deps) error {
	buckets, err := core.Buckets()
	if err != nil {
		return err
	}
	deps.Buckets, deps.Keys, deps.Ring, deps.Sites = buckets, keys, keys.stored(), core.Sites()
	server, err := s3.New(g.cfg, deps)
	if err != nil {
		return err
	}
	s3Ctx, stopS3 := context.WithCancel(ctx)
	defer stopS3()
	filerCtx, stopFiler := context.WithCancel(context.WithoutCancel(ctx))
	defer stopFiler()
	filerDone := make(chan error, 1)
	go func() {
		filerDone <- core.Run(filerCtx)
		stopS3()
	}()
	err = keys.serve(s3Ctx, server.Run)
	stopFiler()
	return errors.Join(err, <-filerDone)
}

// Gateway gives a command the flags of an S3 gateway, and the code that runs it.
func Gateway(version string, command *cobra.Command) *cobra.Command {
	var (
		common  nodeFlags
		own     s3Flags
		filers  = filerFlags{port: 8888, dirListLimit: filerstore.MaxListLimit} // which it does not use
		stores  storeFlags
		masters string
		peers   peersFlag
	)
	common.version = version
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := common.chooseIP(cmd, masters); err != nil {
			return err
		}
		n, nodeErr := common.parse()
		list, mastersErr := cli.ParseMasters(masters)
		g, err := own.parse(n)
		cfg, filerErr := filers.config(n, list)
		if err := errors.Join(nodeErr, mastersErr, err, filerErr, stores.check(), peers.forGateway(cmd.Context(), n, own.port, g.cfg.Bind, &stores)); err != nil {
			return err
		}
		g.alone, g.dir = true, stores.dir
		return serve(cmd, &common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
			if err := n.join(ctx, list, g.keys, logger); err != nil {
				return err
			}
			return n.withReports(ctx, list, stores.disks(wire.RoleGateway, n.advertise(own.port)), func() error {
				return n.withMetadataReports(ctx, stores.own(n.advertise(own.port), list), func() error {
					return stores.group.during(ctx, logger, func(ctx context.Context) error { return runFiler(ctx, n, cfg, &stores, g, cmd.OutOrStdout(), logger) })
				})
			})
		}, own.service(n)))
	}
	common.register(command.Flags())
	common.registerAcceptStore(command.Flags())
	own.register(command.Flags(), "")
	peers.register(command.Flags(), gatewayPeersUsage)
	filers.registerCore(command.Flags(), "")
	stores.register(command.Flags(), "", "./filer", "The `directory` for the metadata, unless a database stores it. It is created if needed.")
	cli.MastersFlag(command.Flags(), &masters, "")
	return command
}
