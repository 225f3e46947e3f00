package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/diskset"
	"weed/internal/cluster/address"
	"weed/internal/disk/vfs"
	"weed/internal/text/amount"
	"weed/storage"
	"weed/takeover/view"
	"weed/volume"
)

const dirUsage = "A comma `list` of directories for the volumes, one for each disk. They are created if needed."

const IdxDirUsage = "The `directory` in which SeaweedFS kept its index files. They are read once, and not changed."

// volumeFlags are the flags of a volume server without those of nodeFlags. Their names begin with prefix:
// nothing, or "volume." within `weed server`.
type volumeFlags struct {
	flags                   *pflag.FlagSet
	prefix                  string
	port                    int
	publicURL               string
	max, idxDir             string
	dataCenter, rack        string
	machine                 string
	fsync, index            string
	fileSizeLimitMB         int
	concurrentUploadLimitMB int
	minFreePercent          float64
	minFree                 string
	readRedirect            bool
	readMode                string
	fixOrientation          bool
	scrubMBps, scrubDays    int
	compactionMBps          int
}

func (f *volumeFlags) register(flags *pflag.FlagSet, prefix string) {
	f.flags, f.prefix = flags, prefix
	flags.IntVar(&f.port, prefix+"port", 8080, "The `port` to listen on.")
	flags.StringVar(&f.publicURL, prefix+"publicUrl", "", "The `address` that clients are sent to, for a server behind a proxy or a forwarded port: "+
		"[scheme://]host[:port][/path]. The default is -ip and the port.")
	flags.StringVar(&f.max, prefix+"max", "0", "A comma `list` of the maximum number of volumes in each directory of -dir. One number applies to all "+
		"directories. 0 chooses by disk space: one volume for each 256 MB, and more on small disks.")
	flags.StringVar(&f.idxDir, prefix+"dir.idx", "", IdxDirUsage)
	flags.StringVar(&f.dataCenter, prefix+"dataCenter", "DefaultDataCenter", "The `name` of this server's data center, for the placement of copies.")
	flags.StringVar(&f.rack, prefix+"rack", "DefaultRack", "The `name` of the rack within the data center.")
	flags.StringVar(&f.machine, prefix+"machine", "", "The `name` of this server's machine within the rack. Servers of one machine do not hold all "+
		"copies of a volume if there is another machine. By default each server counts as a machine.")
	flags.StringVar(&f.fsync, prefix+"fsync", "always", "The `policy` for syncing writes to disk. always: before the response; concurrent writes share one "+
		"sync. interval: within a second. never: when the operating system decides.")
	flags.StringVar(&f.index, prefix+"index", "memory", "Where the index of a volume is kept; memory is the only `kind`.")
	flags.IntVar(&f.fileSizeLimitMB, prefix+"fileSizeLimitMB", 256, "Refuse blobs that are larger than this size in `MB`. A memory limit below 1 GiB lowers "+
		"the default.")
	flags.IntVar(&f.concurrentUploadLimitMB, prefix+"concurrentUploadLimitMB", 256, "The memory for uploads in flight, in `MB`. Further uploads wait, and are "+
		"then refused. A memory limit below 1 GiB lowers the default, and a larger -"+prefix+"fileSizeLimitMB raises it.")
	flags.Float64Var(&f.minFreePercent, prefix+"minFreeSpacePercent", 1, "Refuse new files on a disk with less than this `percent` of free space, because "+
		"compaction needs that space. 0 fills the disk. Without this flag, up to 10 percent stay free if the largest volume needs that, and a volume is "+
		"full at a sixteenth of its disk.")
	flags.StringVar(&f.minFree, prefix+"minFreeSpace", "", "Like -"+prefix+"minFreeSpacePercent, but the `amount` may also be a size, such as 10GiB.")
	flags.BoolVar(&f.readRedirect, prefix+"read.redirect", true, "Redirect a read of a volume that is on another server. With false the client gets 404.")
	flags.StringVar(&f.readMode, prefix+"readMode", "redirect", "The `mode` for a read of a volume that is on another server. redirect: the client gets 301. "+
		"proxy: this server fetches the blob, as is needed behind a load balancer. local: the client gets 404.")
	flags.BoolVar(&f.fixOrientation, prefix+"images.fix.orientation", false, "Rotate uploaded JPEG images as their EXIF data say. The images are encoded "+
		"again without EXIF data. Uploads with Content-MD5 are not changed.")
	flags.IntVar(&f.scrubMBps, prefix+"scrubMBps", 10, "Verify all volumes at this rate in `MB` per second, each at most once a day. With 0, only a command of weed "+
		"shell starts the check. Without this flag, the rate rises with the data.")
	flags.IntVar(&f.scrubDays, prefix+"scrubDays", 30, "Verify fast enough to read every byte within so many `days`.")
	flags.IntVar(&f.compactionMBps, prefix+"compactionMBps", 0, "Limit compaction to this rate in `MB` per second. 0 is no limit.")
}

// config checks the flags and turns them into a volume.Config, all but Logger and Guard.
func (f *volumeFlags) config(n node, dirs string, masters []string) (volume.Config, error) {
	cfg := volume.Config{
		Bind: n.listen(f.port), URL: n.advertise(f.port),
		Masters: masters, DataCenter: f.dataCenter, Rack: f.rack, Machine: f.machine,
		ReadRedirect: f.readRedirect, FixOrientation: f.fixOrientation, Pulse: n.pulse, IdleTimeout: n.idle, SeaweedAnswers: n.seaweed, Version: n.version,
	}
	errs := []error{
		cli.CheckPort(f.prefix+"port", f.port),
		cli.CheckLabel(f.prefix+"dataCenter", f.dataCenter),
		cli.CheckLabel(f.prefix+"rack", f.rack),
	}
	check := func(err error) { errs = append(errs, err) }
	if f.machine != "" {
		check(cli.CheckLabel(f.prefix+"machine", f.machine))
	}
	if f.publicURL != "" {
		public, err := f.public()
		cfg.PublicURL = public.String()
		check(err)
	}
	switch {
	case !f.flags.Changed(f.prefix + "readMode"): // -read.redirect decides
	case f.readMode == "redirect", f.readMode == "proxy", f.readMode == "local":
		cfg.ReadRedirect, cfg.ReadProxy = f.readMode != "local", f.readMode == "proxy"
	default:
		check(fmt.Errorf("-%sreadMode: %q is not a mode: give redirect, proxy or local", f.prefix, f.readMode))
	}
	if f.index != "memory" {
		check(fmt.Errorf("-%sindex: %q is not a kind of index: memory is the only one", f.prefix, f.index))
	}
	var err error
	cfg.Dirs, err = ParseDirs(dirs, f.prefix+"max", f.max)
	check(err)
	cfg.FS = view.FS{FS: vfs.OS, Dirs: cli.SplitList(dirs), IdxDir: f.idxDir}
	check(CheckIdxDir(f.prefix+"dir.idx", f.idxDir))
	if cfg.Fsync, err = storage.ParseSyncPolicy(f.fsync); err != nil {
		check(fmt.Errorf("-%sfsync: %w", f.prefix, err))
	}
	cfg.FileSizeLimitBytes, err = cli.Megabytes(f.prefix+"fileSizeLimitMB", f.fileSizeLimitMB, storage.MaxDataSizeBytes>>20)
	check(err)
	cfg.UploadBudgetBytes, err = cli.Megabytes(f.prefix+"concurrentUploadLimitMB", f.concurrentUploadLimitMB, 1<<20)
	check(err)
	if !f.flags.Changed(f.prefix + "concurrentUploadLimitMB") {
		cfg.UploadBudgetBytes = max(cfg.UploadBudgetBytes, cfg.FileSizeLimitBytes)
	} else if f.concurrentUploadLimitMB < f.fileSizeLimitMB {
		check(fmt.Errorf("-%[1]sconcurrentUploadLimitMB: %[2]d MB can't hold one file of -%[1]sfileSizeLimitMB, %[3]d MB",
			f.prefix, f.concurrentUploadLimitMB, f.fileSizeLimitMB))
	}
	cfg.MinFreePercent, err = cli.Percent(f.prefix+"minFreeSpacePercent", f.minFreePercent)
	check(err)
	cfg.ReserveForVacuum = !f.flags.Changed(f.prefix + "minFreeSpacePercent")
	check(f.parseMinFree(&cfg))
	if f.scrubMBps != 0 {
		cfg.ScrubBytesPerSecond, err = cli.Megabytes(f.prefix+"scrubMBps", f.scrubMBps, 1<<20)
		check(err)
	}
	switch isFixed := f.flags.Changed(f.prefix + "scrubMBps"); {
	case isFixed && f.flags.Changed(f.prefix+"scrubDays"):
		check(cli.BadValue(f.prefix+"scrubDays", fmt.Errorf("-%sscrubMBps sets a fixed rate: give only one of the two flags", f.prefix)))
	case f.scrubDays < 1 || f.scrubDays > 3650:
		check(cli.BadValue(f.prefix+"scrubDays", errors.New("give a number from 1 to 3650")))
	case !isFixed:
		cfg.ScrubDeadline = time.Duration(f.scrubDays) * 24 * time.Hour
	}
	if f.compactionMBps != 0 {
		cfg.CompactBytesPerSecond, err = cli.Megabytes(f.prefix+"compactionMBps", f.compactionMBps, 1<<20)
		check(err)
	}
	return cfg, errors.Join(errs...)
}

// public reads -publicUrl.
func (f *volumeFlags) public() (address.Public, error) {
	public, err := address.ParsePublic(f.publicURL)
	if err != nil {
		return public, fmt.Errorf("-%spublicUrl: %.300q is not an address: %w", f.prefix, f.publicURL, err)
	}
	return public, cli.CheckHost(f.prefix+"publicUrl", public.Host, false)
}

// checkPublicPorts refuses a -publicUrl that can't give each of several disks its own address. config reports other mistakes.
func (f *volumeFlags) checkPublicPorts(disks int) error {
	if public, err := f.public(); err == nil && (public.Port == 0 || public.Port+disks-1 > math.MaxUint16) {
		public.Port = f.port
		return fmt.Errorf("-%spublicUrl: with -disks, each disk needs its own public port: give the first of %d consecutive ports, as in %s",
			f.prefix, disks, public)
	}
	return nil
}

// CheckIdxDir refuses a directory that is not there: the volumes would be opened without their index files.
func CheckIdxDir(name, dir string) error {
	if _, err := os.ReadDir(dir); dir != "" && err != nil {
		return cli.BadValue(name, err)
	}
	return nil
}

// ParseDirs joins the lists of -dir and -max; a single number goes for all directories.
func ParseDirs(dirs, maxName, maxText string) ([]storage.Directory, error) {
	paths, numbers := cli.SplitList(dirs), cli.SplitList(maxText)
	switch {
	case len(paths) == 0:
		return nil, errors.New("-dir: a directory is needed")
	case len(numbers) == 0:
		return nil, fmt.Errorf("-%s: a number of volumes is needed: 0 chooses by disk space", maxName)
	case len(numbers) != 1 && len(numbers) != len(paths):
		return nil, fmt.Errorf("-%s: %q has %d numbers for %d directories: give one, or one for each",
			maxName, maxText, len(numbers), len(paths))
	}
	for _, path := range paths {
		if !diskset.HasRange(path) {
			continue
		}
		if _, err := os.Stat(path); err != nil {
			return nil, fmt.Errorf("-dir: %q has a range, and only weed server -disks takes ranges: give -disks to survive the loss of a disk, "+
				"or list the directories with commas", path)
		}
	}
	seen := make(map[string]bool)
	list := make([]storage.Directory, len(paths))
	for i, path := range paths {
		number := numbers[min(i, len(numbers)-1)]
		count, err := strconv.ParseUint(number, 10, 20)
		if err != nil {
			return nil, fmt.Errorf("-%s: %q is not a number of volumes from 0 to %d", maxName, number, 1<<20-1)
		}
		list[i] = storage.Directory{Path: filepath.Clean(path), MaxVolumes: int(count)}
		if seen[list[i].Path] {
			return nil, fmt.Errorf("-dir: %q is in the list twice", path)
		}
		seen[list[i].Path] = true
	}
	return list, nil
}

// parseMinFree reads SeaweedFS's form of the reserve: a percentage, or a size. Of a list with a value for each directory, the largest applies to all.
func (f *volumeFlags) parseMinFree(cfg *volume.Config) error {
	name, percents := f.prefix+"minFreeSpace", 0
	for _, text := range cli.SplitList(f.minFree) {
		if share, err := strconv.ParseFloat(text, 64); err == nil && !(share > 100) { // NaN is no size either
			if _, err := cli.Percent(name, share); err != nil {
				return err
			}
			if percents++; percents == 1 {
				cfg.MinFreePercent, cfg.ReserveForVacuum = 0, false // as with the other flag
			}
			cfg.MinFreePercent = max(cfg.MinFreePercent, share)
			continue
		}
		bytes, ok := amount.ParseBytes(text)
		if !ok {
			return cli.BadValue(name, fmt.Errorf("%q is neither a percentage nor a size such as 10GiB", text))
		}
		cfg.MinFreeBytes = max(cfg.MinFreeBytes, bytes)
	}
	return nil
}

// Volume gives a command the flags of a volume server, and the code that runs it.
func Volume(version string, command *cobra.Command) *cobra.Command {
	var (
		common     nodeFlags
		own        volumeFlags
		dirs       string
		masterList string
	)
	common.version = version
	command.PreRun = func(*cobra.Command, []string) { own.fitMemory(MemoryLimit()) }
	command.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := common.chooseIP(cmd, masterList); err != nil {
			return err
		}
		n, nodeErr := common.parse("volume")
		masters, mastersErr := cli.ParseMasters(masterList)
		cfg, err := own.config(n, dirs, masters)
		if err := errors.Join(nodeErr, mastersErr, err); err != nil {
			return err
		}
		return serve(cmd, &common, common.consul.announced(func(ctx context.Context, logger *slog.Logger) error {
			if err := n.join(ctx, masters, nil, logger); err != nil {
				return err
			}
			cfg.Logger, cfg.Guard = logger, n.guardOf("volume")
			server, err := volume.New(cfg)
			if err != nil {
				return err
			}
			n.start.servers = []string{cfg.Bind}
			n.start.watch()
			return n.withReports(ctx, masters, nil, func() error { return server.Run(ctx) })
		}, volumeService(n, &cfg)))
	}
	common.register(command.Flags())
	common.registerHTTP(command.Flags())
	own.register(command.Flags(), "")
	command.Flags().StringVar(&dirs, "dir", "./data", dirUsage)
	cli.MastersFlag(command.Flags(), &masterList, "mserver")
	return command
}
