package volume

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"weed/internal/disk/vfs"
	"weed/internal/http/httpx"
	"weed/storage"
)

// Config of a volume server. Zero values mean the defaults named.
type Config struct {
	Bind       string // host:port to listen on
	URL        string // host:port at which others reach the server; Bind by default
	PublicURL  string // [scheme://]host[:port][/path] that clients are sent to; URL by default
	Dirs       []storage.Directory
	Masters    []string // host:port of each master
	DataCenter string   // "DefaultDataCenter"
	Rack       string   // "DefaultRack"

	// Machine names the machine of this server, within its rack. With "" the server is a machine of its own.
	Machine string
	// Machines is the least number of machines in the cluster, whether they have reported or not. It needs Machine.
	Machines int
	// Disk says that the server is one disk of `weed server -disks`. Only such a server opens a directory that was split.
	Disk bool
	// SharedDevice names a device that another disk of the machine also uses, or is "". The masters report that as a problem.
	SharedDevice string

	Fsync               storage.SyncPolicy
	FileSizeLimitBytes  int64         // 256 MiB
	UploadBudgetBytes   int64         // memory of uploads in flight; 256 MiB
	MinFreePercent      float64       // below it, that disk takes no puts and no new volumes; 0 turns the check off
	MinFreeBytes        uint64        // the same as a size; the larger of the two applies
	ReserveForVacuum    bool          // see storage.Config.ReserveForCompaction
	ReadRedirect        bool          // send reads of volumes that are not here to a holder
	ReadProxy           bool          // with ReadRedirect: fetch such blobs for the reader, instead of redirecting the reader
	FixOrientation      bool          // turn JPEGs upright as they are stored
	ScrubBytesPerSecond int64         // rate at which logs are re-read and checked; 0: only on order
	ScrubEvery          time.Duration // how often each volume's turn comes; 24 h
	ScrubDeadline       time.Duration // raises ScrubBytesPerSecond until all volumes are read within this time; 0 for a fixed rate
	// CompactBytesPerSecond limits compactions and the building of shards together; 0 for as fast as the disks have time.
	CompactBytesPerSecond int64
	Pulse                 time.Duration
	Lease                 time.Duration // that servers which share volumes give each other; 3 s
	IdleTimeout           time.Duration
	SeaweedAnswers        bool // answer as SeaweedFS 4 does where that differs, but for this project's own programs
	MaxConns              int  // open connections; what the limit of open files allows by default

	// DiskTimeout is how long calls to a disk may wait, while none returns, before the disk counts as failed; 5 s.
	DiskTimeout time.Duration
	// StateDir is the directory of Dirs in which this process keeps the state of its other servers, "" for none. StatePaths are other
	// places of such state. A disk with either is never given up.
	StateDir   string
	StatePaths []string

	Version  string               // of the program, for /status
	Now      func() time.Time     // the machine's clock; time.Now by default
	Guard    *httpx.Guard         // who may write, and the secret of the cluster; nil for everyone and none
	Logger   *slog.Logger         // discards by default
	Registry *prometheus.Registry // a new one by default
	FS       vfs.FS               // the operating system's by default

	// Listen opens the port; on Bind by default. The server closes the result, and calls Listen again if it has to take another name.
	Listen func() (net.Listener, error)
}

// withDefaults fills in the defaults and refuses what makes no sense.
func (c Config) withDefaults() (Config, error) {
	setDefault(&c.URL, c.Bind)
	setDefault(&c.PublicURL, c.URL)
	setDefault(&c.DataCenter, "DefaultDataCenter")
	setDefault(&c.Rack, "DefaultRack")
	setDefault(&c.FileSizeLimitBytes, 256<<20)
	setDefault(&c.UploadBudgetBytes, 256<<20)
	setDefault(&c.ScrubEvery, 24*time.Hour)
	setDefault(&c.Pulse, 5*time.Second)
	setDefault(&c.IdleTimeout, 30*time.Second)
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Registry == nil {
		c.Registry = prometheus.NewRegistry()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.FS == nil {
		c.FS = vfs.OS
	}
	if c.Listen == nil {
		c.Listen = func() (net.Listener, error) { return httpx.Listen(c.Bind) }
	}
	switch {
	case c.Bind == "":
		return c, errors.New("no address to listen on is given")
	case len(c.Masters) == 0:
		return c, errors.New("no master is given: name one with -master=host:port")
	case c.Machines < 0 || c.Machines > 0 && c.Machine == "":
		return c, fmt.Errorf("a cluster of %d machines needs a positive number, and the name of this server's machine", c.Machines)
	case c.FileSizeLimitBytes < 0 || c.FileSizeLimitBytes > storage.MaxDataSizeBytes:
		return c, fmt.Errorf("file size limit of %d MB: at most %d", c.FileSizeLimitBytes>>20, storage.MaxDataSizeBytes>>20)
	case c.UploadBudgetBytes < c.FileSizeLimitBytes:
		return c, fmt.Errorf("memory for uploads of %d MB can't hold one file of the size limit, %d MB: raise -concurrentUploadLimitMB or lower -fileSizeLimitMB",
			c.UploadBudgetBytes>>20, c.FileSizeLimitBytes>>20)
	case c.ScrubBytesPerSecond < 0:
		return c, fmt.Errorf("volumes can't be re-read at %d bytes per second", c.ScrubBytesPerSecond)
	case c.CompactBytesPerSecond < 0:
		return c, fmt.Errorf("volumes can't be compacted at %d bytes per second", c.CompactBytesPerSecond)
	case c.MinFreePercent < 0 || c.MinFreePercent >= 100:
		return c, fmt.Errorf("minimal free space of %g percent: use 0 to 99", c.MinFreePercent)
	}
	return c, nil
}

func setDefault[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}
