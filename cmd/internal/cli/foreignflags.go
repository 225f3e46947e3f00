package cli

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// Start scripts of SeaweedFS go on working. A flag of it that weed does not have is accepted with a note where that is harmless. It is
// refused where it protects something, or says where data lies.

// A foreignFlag is a few flags that are treated alike. Names are those of one server: in `weed server` they begin with its name.
type foreignFlag struct {
	names   string   // with blanks between them; a switch ends in a question mark
	means   string   // our flag of the same meaning
	negates string   // or our switch of the opposite meaning
	instead string   // or the value that our flag of this name gets
	note    string   // else what happens here
	refused bool     // unless its value is one of usual
	usual   []string // besides ""
}

var off = []string{"false", "0"}

var foreignFlags = []foreignFlag{
	{names: "cert.file", means: "cert"},
	{names: "key.file", means: "key"},
	{names: "dir", means: "mdir"},
	{names: "defaultStoreDir", means: "dir"},
	{names: "logdir", means: "log_dir"},

	{names: "metricsPort metricsIp metrics.address metrics.intervalSeconds", note: "each server has /metrics on its own port"},
	{names: "port.grpc", note: "there is no gRPC: servers use one port"},
	{names: "localSocket localFilerSocket", note: "there is no Unix socket"},
	{names: "volumePreallocate?", note: "volumes grow as they are written"},
	{names: "telemetry? telemetry.url", note: "nothing is ever sent"},
	{names: "preStopSeconds", note: "SIGTERM finishes the running requests, and then stops the server"},
	{names: "resumeState? raftHashicorp? raftBootstrap? electionTimeout heartbeatInterval", note: "masters keep their state, and choose their own timeouts"},
	{names: "debug? debug.port pprof?", note: "-cpuprofile and -memprofile write profiles"},
	{names: "saveToFilerLimit", note: "all contents are blobs"},
	{names: "dataCenter rack id", note: "only volume servers have a rack, and they choose their own id. A gateway has the data center of its filer"},
	{names: "allowEmptyFolder? ui.deleteDir?", note: "weed has no such feature"},
	{names: "allowDeleteBucketNotEmpty?", note: "only an empty bucket can be deleted"},
	{names: "externalUrl", note: "a proxy names the outer address in X-Forwarded-Host: see -trustedProxies"},
	{names: "iam? iam.ip iam.port", note: "the S3 port always serves IAM, to the keys of administrators"},
	{names: "log_compress? log_max_files log_max_size_mb log_rotate_hours", note: "the log goes to stderr, unless -log_dir is given"},
	{names: "log_json?", note: "use -logFormat=json"},
	{names: "concurrentDownloadLimitMB concurrentUploadLimitMB concurrentFileUploadLimit hasSlowRead? readBufferSizeMB inflightUploadDataTimeout " +
		"inflightDownloadDataTimeout index.leveldbTimeout maxParallelVacuumPerServer maintenanceMBps downloadMaxMBps idleTimeout cacheCapacityMB",
		note: "the server bounds its memory and its work by itself"},

	{names: "port.public port.readonly", refused: true, usual: off, note: "there is no port for readers alone: give the cluster a secret"},
	{names: "disableHttp?", refused: true, usual: off, note: "weed uses only HTTP: give the cluster a secret"},
	{names: "exposeDirectoryData?", refused: true, usual: []string{"true"}, note: "use -disableDirListing"},
	{names: "encryptVolumeData?", refused: true, usual: off, note: "blobs are stored as they are: encrypt the disks"},
	{names: "port.https cacert.file tlsVerifyClientCert?", refused: true, usual: off, note: "use -tls.cert, -tls.key and -tls.clientCA, which are for the only port"},
	{names: "iam.readOnly?", refused: true, usual: off, note: "the keys of administrators may always change users"},
	{names: "tusBasePath", refused: true, usual: []string{"/.tus", "/.tus/", ".tus"}, note: "resumable uploads go to /.tus"},
	{names: "iam.config", refused: true, note: "users are kept by the masters: see user.import of weed shell"},
	{names: "auditLogConfig", refused: true, note: "use -auditLog"},
	{names: "allowedOrigins", refused: true, usual: []string{"*"}, note: "use -allowedOrigins, and CORS rules for buckets"},
	{names: "disk tags", refused: true, usual: []string{"hdd"}, note: "there are no kinds of disk: place data by -dataCenter and -rack"},
	{names: "options config_dir", refused: true, note: "give the settings as flags, and put security.toml into /etc/seaweedfs"},
	{names: "filer filerGroup", refused: true, note: "gateways and filers meet in their store: use weed filer -s3, -peers, -postgres or -redis.server"},
	{names: "volume? master?", refused: true, usual: []string{"true"}, note: "weed server always has a master and a volume server"},
	{names: "webdav? sftp? mq.broker? mq.agent? port.iceberg port.lance", refused: true, usual: off, note: "there is no such service"},
}

// toolFlags are the flags of SeaweedFS's upload and benchmark.
var toolFlags = []foreignFlag{
	{names: "readOnly?", negates: "write"},
	{names: "writeOnly?", negates: "read"},
	{names: "debug?", note: "-v=1 logs more"},
	{names: "maxCpu", note: "the variable GOMAXPROCS limits the cores"},
	{names: "fsync?", note: "the -fsync of the volume servers decides, and by default every write is synced"},
	{names: "disk", refused: true, usual: []string{"hdd"}, note: "there are no kinds of disk: place data by -dataCenter and -rack"},
	{names: "options", refused: true, note: "give the settings as flags"},
}

var ServerCommands = []string{"master", "volume", "filer", "s3", "server"}

// IsServerCommand reports whether a command runs servers.
func IsServerCommand(name string) bool { return slices.Contains(ServerCommands, name) }

// findForeignFlag returns what to do with a flag that the command does not have, nil if SeaweedFS has none of that name either.
func findForeignFlag(command *cobra.Command, name string) (f *foreignFlag, isSwitch bool) {
	if !command.HasParent() && (strings.HasPrefix(name, "log") || name == "config_dir" || name == "options") { // they come before the command
		command = Subcommand(command, "master")
	}
	if command.Name() == "upload" || command.Name() == "benchmark" {
		return findToolFlag(command, name)
	}
	if !IsServerCommand(command.Name()) {
		return nil, false
	}
	prefix, bare := "", name
	if part, rest, _ := strings.Cut(name, "."); FindFlag(command, part+".port") != nil && rest != "" {
		prefix, bare = part+".", rest
	}
	if (name == "dataCenter" || name == "rack") && command.Name() == "server" {
		return &foreignFlag{means: "volume." + name}, false
	}
	if service, _, isSetting := strings.Cut(strings.TrimPrefix(name, "mq."), "."); isSetting && slices.Contains([]string{"webdav", "sftp", "broker", "agent"}, service) {
		return &foreignFlag{note: "there is no such service"}, false
	}
	for _, f := range foreignFlags {
		names := strings.Fields(f.names)
		if isSwitch = slices.Contains(names, bare+"?"); !isSwitch && !slices.Contains(names, bare) && !slices.Contains(names, name) {
			continue
		}
		if f.means == "" {
			return &f, isSwitch
		}
		if f.means = prefix + f.means; FindFlag(command, f.means) != nil && name != "dir" { // only weed server has it so there
			return &f, false
		}
	}
	return nil, false
}

func findToolFlag(command *cobra.Command, name string) (f *foreignFlag, isSwitch bool) {
	for _, f := range toolFlags {
		if strings.TrimSuffix(f.names, "?") == name && (f.negates == "" || FindFlag(command, f.negates) != nil) {
			return &f, f.names != name
		}
	}
	return nil, false
}

// translate returns the arguments that stand for the flag, and says what it does here.
func (f *foreignFlag) translate(command *cobra.Command, name, value string) ([]string, error) {
	switch {
	case f.means != "":
		fmt.Fprintf(command.ErrOrStderr(), "%s: -%s of SeaweedFS is -%s here\n", command.CommandPath(), name, f.means)
		return []string{"--" + f.means + "=" + value}, nil
	case f.negates != "":
		on, err := strconv.ParseBool(value)
		if err != nil {
			return nil, UsageErrorf("-%s is true or false, not %q", name, value)
		}
		fmt.Fprintf(command.ErrOrStderr(), "%s: -%s of SeaweedFS is -%s=false here\n", command.CommandPath(), name, f.negates)
		return []string{fmt.Sprintf("--%s=%t", f.negates, !on)}, nil
	case f.instead != "":
		fmt.Fprintf(command.ErrOrStderr(), "%s: -%s=%s is -%[2]s=%[4]s here: %s\n", command.CommandPath(), name, value, f.instead, f.note)
		return []string{"--" + FindFlag(command, name).Name + "=" + f.instead}, nil
	case f.refused && slices.ContainsFunc(SplitList(value), func(one string) bool { return !slices.Contains(f.usual, one) }):
		return nil, UsageErrorf("-%s of SeaweedFS is not supported: %s", name, f.note)
	}
	fmt.Fprintf(command.ErrOrStderr(), "%s: -%s of SeaweedFS has no effect here: %s\n", command.CommandPath(), name, f.note)
	return nil, nil
}

// grpcPort is SeaweedFS's addition to the address of a server, as in master:9333.19333.
var grpcPort = regexp.MustCompile(`(:\d+)\.\d+(,|$)`)

// maxListLimit is the most entries that a filer lists on one page.
const maxListLimit = 10_000

// foreignValue is for a flag that weed has, with a value that only SeaweedFS knows.
func foreignValue(name, value string) *foreignFlag {
	number, _ := strconv.Atoi(value) // 0 for any other text
	switch bare := name[strings.LastIndexByte(name, '.')+1:]; {
	case bare == "index" && strings.HasPrefix(value, "leveldb"):
		return &foreignFlag{note: "the index is in memory, at a few bytes for each blob"}
	case bare == "peers" && value == "none":
		return &foreignFlag{note: "a master without peers is alone"}
	case (bare == "master" || bare == "mserver" || bare == "peers") && grpcPort.MatchString(value):
		return &foreignFlag{instead: grpcPort.ReplaceAllString(value, "$1$2"), note: "there is no gRPC"}
	case bare == "dirListLimit" && number > maxListLimit:
		return &foreignFlag{instead: strconv.Itoa(maxListLimit), note: "longer listings have several pages"}
	case bare == "concurrentUploadLimitMB" && value == "0":
		return &foreignFlag{note: "the memory for uploads is always bounded"}
	}
	return nil
}

// foreignCommands say what to type for a command of SeaweedFS.
var foreignCommands = map[string]string{
	"mini":     "weed server -dir=./data -s3 -filer runs a whole store. In a container, add -ip.bind=0.0.0.0 -readTokens",
	"admin":    "each master serves the console at /ui/",
	"iam":      "the S3 port serves IAM",
	"mount":    "rclone and s3fs mount a bucket: see docs/tasks/mount.md",
	"scaffold": "weed config server lists all settings",
}

// TakesValue reports whether a flag of a command, or one that SeaweedFS has there, needs a value.
func TakesValue(command *cobra.Command, name string) bool {
	if flag := FindFlag(command, name); flag != nil {
		return !IsBool(flag)
	}
	_, isSwitch := findForeignFlag(command, name)
	return !isSwitch
}
