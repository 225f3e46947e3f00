package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/pflag"

	"weed/client"
	"weed/cmd/internal/cli"
	"weed/internal/http/httpx"
	"weed/internal/ops/backup"
	"weed/internal/ops/backup/repo"
	"weed/internal/ops/backup/target"
	"weed/internal/security/trust"
	"weed/master"
)

// TargetFlags name the place of a backup, for tools and servers.
type TargetFlags struct {
	Place string

	prefix, placeFlag string
	s3                target.S3Config
	keyFile, rate     string
	keep, skip        string
}

// Register adds the flags that reading needs. placeFlag is "to" or "from".
func (f *TargetFlags) Register(flags *pflag.FlagSet, prefix, placeFlag, placeUsage string) {
	f.prefix, f.placeFlag = prefix, placeFlag
	flags.StringVar(&f.Place, prefix+placeFlag, "", placeUsage+" Give a directory, or s3://bucket/prefix.")
	flags.StringVar(&f.s3.Endpoint, prefix+"endpoint", "", "The `URL` of the S3 server with the backup. The default is AWS_ENDPOINT_URL.")
	flags.StringVar(&f.s3.CredentialsFile, prefix+"credentials", "", "A `file` with the key for that server, as the aws CLI's file or as lines such as AWS_ACCESS_KEY_ID=KEY. "+
		"By default the key comes from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or from the aws CLI's own file.")
	flags.StringVar(&f.keyFile, prefix+"keyFile", "", "The `file` with the key that encrypts the backup. openssl rand -base64 32 creates such a key.")
	flags.StringVar(&f.rate, prefix+"rate", "", "Read at most so many `bytes` in a second, such as 50MB.")
}

// RegisterWriting adds the flags of a run, after Register.
func (f *TargetFlags) RegisterWriting(flags *pflag.FlagSet) {
	flags.StringVar(&f.keep, f.prefix+"keep", "", "Delete old points after a backup, by `rules` such as 10,7d,4w,12m: the last 10 points stay, and the last point of "+
		"7 days, 4 weeks and 12 months. By default all points stay.")
	flags.StringVar(&f.skip, f.prefix+"skipStores", "", "A comma `list` of the ids of metadata stores that the backup leaves out, such as those in Redis.")
}

// Open checks the flags, and touches nothing in the target.
func (f *TargetFlags) Open() (r *repo.Repo, opts backup.Options, err error) {
	r, opts.SkipStores = &repo.Repo{}, cli.SplitList(f.skip)
	var errs []error
	check := func(name string, err error) {
		if err != nil {
			errs = append(errs, cli.BadValue(f.prefix+name, err))
		}
	}
	r.Target, err = target.Open(f.Place, f.s3)
	check(f.placeFlag, err)
	opts.Keep, err = repo.ParseKeep(f.keep)
	check("keep", err)
	if f.keyFile != "" {
		text, err := os.ReadFile(f.keyFile)
		if err == nil {
			r.Key, err = repo.ParseKey(text)
		}
		check("keyFile", err)
	}
	opts.BytesPerSecond, err = ParseRate(f.rate)
	check("rate", err)
	return r, opts, errors.Join(errs...)
}

// ParseRate reads the bytes in a second of a flag. "" is no limit, which is 0.
func ParseRate(text string) (int64, error) {
	if text == "" {
		return 0, nil
	}
	rate, err := humanize.ParseBytes(text)
	if err != nil || rate < 10_000 || rate > math.MaxInt64 {
		return 0, fmt.Errorf("%q is no rate: give bytes with a unit, such as 50MB, and at least 10kB", text)
	}
	return int64(rate), nil
}

// backupFlags let a master back its cluster up.
type backupFlags struct {
	target TargetFlags
	every  time.Duration
}

func (f *backupFlags) register(flags *pflag.FlagSet) {
	f.target.Register(flags, "backup.", "to", "Back the cluster up to this `place` while this master leads.")
	f.target.RegisterWriting(flags)
	flags.DurationVar(&f.every, "backup.every", 24*time.Hour, "The `time` between two backups.")
}

// schedule returns nil without -backup.to. dirs are the directories of the server.
func (f *backupFlags) schedule(flags *pflag.FlagSet, dirs ...string) (*backup.Schedule, error) {
	if given := setWithPrefix(flags, "backup."); f.target.Place == "" {
		if given = slices.DeleteFunc(given, func(name string) bool { return name == "backup.to" }); len(given) > 0 {
			return nil, fmt.Errorf("-%s needs -backup.to", given[0])
		}
		return nil, nil
	}
	r, opts, err := f.target.Open()
	if to, isDir := r.Target.(target.Dir); isDir && slices.ContainsFunc(dirs, func(dir string) bool { return isWithin(string(to), dir) }) {
		err = errors.Join(err, cli.BadValue("backup.to", fmt.Errorf("%s is in the server's directory, and would be lost with it: choose another place", to)))
	}
	if f.every < time.Second {
		err = errors.Join(err, cli.BadValue("backup.every", fmt.Errorf("%v is too short: give 1s or more", f.every)))
	}
	return &backup.Schedule{Repo: r, Options: opts, Every: f.every}, err
}

func isWithin(path, dir string) bool {
	path, _ = filepath.Abs(path) // each run checks its target again
	dir, _ = filepath.Abs(dir)
	rest, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rest)
}

// withBackups follows a schedule, which may be nil, while run runs a master.
func withBackups(ctx context.Context, s *backup.Schedule, m *master.Config, logger *slog.Logger, run func() error) (err error) {
	if s == nil {
		return run()
	}
	cfg := client.Config{Masters: append([]string{reachable(m.Bind)}, m.Peers...), Trust: toolTrust(m.Guard), Store: m.Guard.Store().Send}
	if s.Cluster, err = backup.Connect(cfg); err != nil {
		return err
	}
	var leads atomic.Bool
	told := m.OnLead
	m.OnLead = func(now bool) {
		if leads.Store(now); told != nil {
			told(now)
		}
	}
	s.Leads, s.Log, m.Backups = leads.Load, logger, &s.Runs
	ctx, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	err = run()
	stop()
	running.Wait()
	return errors.Join(err, s.Cluster.Close())
}

// toolTrust is how a tool within a server reaches the others. It has the secret of an open `weed server`, too.
func toolTrust(g *httpx.Guard) *trust.Trust {
	if g.Peers() == nil && g.Trust != nil {
		return trust.New(g.Trust.Secret(), trust.Optional)
	}
	return g.Peers()
}
