// Package arch holds no code, only tests that read the source tree: imports point down, every package says
// what it is, files stay short and formatted, tests do not sleep, and nothing names the machine it was
// written on.
//
// The checks work on a tree (see loadTree), so that their own tests can hand them a broken one.
package arch

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// A floor says what the packages that match its pattern may import of this project. "a/..." is a and
// everything under it, "..." is everything. The first floor that matches a package is the package's; a
// package without a floor is a mistake, a floor without packages is not.
//
// Tests may import what is in tests, too: the writer of a volume, for one, which all tests of storage put through.
type floor struct {
	packages string
	may      []string
	tests    []string
}

// Imports point down; neighbours never meet; servers meet over client and wire structs.
var floors = []floor{
	{packages: "internal/blob"},
	{packages: "internal/crcmath"},
	{packages: "internal/disk/vfs"},
	{packages: "internal/cluster/clusterid"},
	{packages: "internal/wire", may: []string{"internal/cluster/clusterid"}},
	{packages: "internal/arch"},
	{packages: "internal/test/testcluster", may: []string{"..."}},
	{packages: "internal/test/life", may: []string{"..."}},
	{packages: "internal/test/sweep", may: []string{"..."}},
	{packages: "internal/test/sectors", may: []string{"..."}},
	{packages: "internal/test/voltest", may: []string{"..."}},
	{packages: "shell", may: []string{"client/...", "internal/...", "s3/access", "s3/keyring", "s3/request", "s3/signature", "s3/xmlbody"}},
	// The key-value layer: engines and rules meet only in package kv. Tests of an engine may drive it with the rules.
	{packages: "internal/meta/badsector", may: []string{"internal/disk/vfs"}},
	{packages: "internal/meta/confirm"},
	{packages: "internal/meta/kv", may: []string{"filer/store"}},
	{packages: "internal/meta/kv/...", may: []string{"internal/meta/badsector", "internal/meta/confirm", "internal/meta/kv", "internal/meta/format", "internal/disk", "internal/disk/vfs", "internal/disk/reserve", "internal/task/pause", "filer/store"}, tests: []string{"filer/store/storetest", "filer/objects/..."}},
	{packages: "internal/meta/kvstore", may: []string{"internal/meta/fence", "internal/meta/kv", "internal/meta/kv/raw", "filer/store"}},
	{packages: "internal/meta/pgstore", may: []string{"internal/meta/kv/...", "internal/meta/kvstore", "internal/meta/format", "filer/store"}, tests: []string{"filer/store/storetest", "filer/objects/..."}},
	{packages: "internal/bucket/sse", may: []string{"filer/store", "internal/task/pause", "internal/task/retry", "internal/security/secret"}, tests: []string{"filer/store/storetest/..."}},
	{packages: "internal/meta/format", may: []string{"filer/store", "internal/meta/kv", "internal/meta/kv/raw"}, tests: []string{"filer/store/storetest", "internal/meta/..."}},
	{packages: "internal/meta/lease", may: []string{"filer/store", "internal/task/pause"}},
	{packages: "internal/meta/capability", may: []string{"filer/store", "internal/meta/fence", "internal/meta/format", "internal/meta/kv/raw"}, tests: []string{"internal/meta/forward"}},
	{packages: "internal/meta/forward", may: []string{"filer/store", "internal/cluster/clusterid", "internal/meta/capability", "internal/meta/format", "internal/meta/fence", "internal/meta/kv/raw", "internal/task/pause"}, tests: []string{"filer/store/storetest/...", "filer/objects/..."}},
	{packages: "internal/meta/group", may: []string{"filer/store", "raftstore", "internal/..."}, tests: []string{"filer/store/storetest/...", "filer/objects/..."}},
	// A migration sees only the contracts of stores.
	{packages: "internal/meta/unready", may: []string{"filer/store", "internal/text/plaintext", "internal/wire"}},
	{packages: "internal/meta/fence", may: []string{"filer/store"}},
	{packages: "internal/ops/migrate/migratetest", may: []string{"filer/store", "internal/..."}},
	{packages: "internal/ops/migrate", may: []string{"filer/store", "internal/meta/capability", "internal/meta/format", "internal/meta/fence", "internal/meta/kv/raw", "internal/task/pause"}, tests: []string{"filer/store/...", "internal/..."}},
	// The S3 client of the shell and the console knows the protocol, and nothing of the server.
	{packages: "internal/ops/gateway", may: []string{"internal/task/pause", "internal/wire", "s3/request", "s3/signature", "s3/xmlbody", "internal/bucket/...", "internal/security/...", "internal/text/unpack"}},
	{packages: "internal/ops/follow", may: []string{"internal/task/pause", "internal/cluster/live", "internal/security/trust", "internal/wire"}},
	// A backup is a tool above all servers. Its target and the files there know no server.
	{packages: "internal/ops/backup/target", may: []string{"internal/security/keyfile"}},
	{packages: "internal/ops/backup/repo", may: []string{"internal/ops/backup/target", "internal/cluster/clusterid", "internal/cluster/trustedtime", "internal/erasure", "internal/meta/kv", "internal/meta/kv/raw", "internal/text/plaintext", "internal/wire"}},
	{packages: "internal/ops/backup", may: []string{"client", "filer", "filer/codec", "filer/objects", "filer/store/...", "master", "storage/...", "internal/..."}},
	{packages: "internal/ops/importer", may: []string{"client", "filer/objects", "filer/store", "s3/...", "internal/..."}, tests: []string{"filer/..."}},
	{packages: "internal/ops/detach", may: []string{"filer", "filer/store/...", "master", "raftstore", "storage", "internal/..."}},
	{packages: "internal/ops/remote", may: []string{"client", "internal/..."}},
	{packages: "internal/ops/split", may: []string{"client", "replica", "storage", "takeover/view", "internal/..."}, tests: []string{"master", "volume"}},
	// What MinIO's users and policies mean here. The import and the gateway's answers to mc admin share it.
	{packages: "internal/minio/...", may: []string{"internal/minio/...", "internal/meta/format", "internal/text/unpack", "s3/access", "s3/keyring", "s3/request", "s3/signature"},
		tests: []string{"client", "internal/..."}},
	// The judgement of health reads what clients of the masters get.
	{packages: "internal/cluster/problems", may: []string{"client", "internal/blob", "internal/cluster/space", "internal/cluster/trustedtime", "internal/disk/roster", "internal/task/pause", "internal/text/amount", "internal/text/spelling", "internal/text/termtext", "internal/wire"}},
	{packages: "internal/cluster/capacity", may: []string{"internal/cluster/problems", "internal/text/amount", "internal/wire"}},
	{packages: "internal/erasure", may: []string{"internal/blob", "internal/crcmath", "internal/disk/vfs"}},
	{packages: "internal/erasure/columnclient", may: []string{"client", "internal/blob", "internal/disk/iosched", "internal/erasure/...", "internal/wire"}},
	{packages: "internal/erasure/stripe/...", may: []string{"internal/blob", "internal/erasure/...", "internal/wire"}},
	{packages: "internal/http/download", may: []string{"client"}},
	// The subjects of internal, from the bottom up. Only the tools in ops may import a server.
	subject("text"),
	subject("task"),
	subject("cluster"),
	subject("disk", "cluster"),
	subject("security", "text", "task", "disk"),
	subject("http", "text", "task", "cluster", "security"),
	subject("bucket", "security"),
	subject("meta"),
	subject("ops", "text", "disk", "security", "http"),
	subject("test", "disk"),

	{packages: "storage/...", may: []string{"storage/...", "internal/blob", "internal/crcmath", "internal/erasure", "internal/task/idlock", "internal/disk/reserve", "internal/disk/vfs"}, tests: []string{"replica", "replication"}},
	{packages: "topology/...", may: []string{"topology/...", "internal/blob", "internal/wire"}},
	{packages: "raftstore/...", may: []string{"raftstore/...", "internal/meta/badsector", "internal/wire", "internal/cluster/clusterid", "internal/disk", "internal/task/pause", "internal/disk/reserve", "internal/disk/vfs"}},
	{packages: "replication/...", may: []string{"replication/...", "internal/blob"}},
	{packages: "replica/link", may: []string{"replication", "internal/blob", "internal/security/trust", "internal/wire"}}, // it writes below TLS
	{packages: "replica/...", may: []string{"replica/...", "replication", "storage/...", "internal/blob", "internal/erasure/...", "internal/task/idlock", "internal/disk/vfs", "internal/wire"}},

	{packages: "takeover/...", may: []string{"takeover/...", "storage/...", "s3/access", "s3/request", "s3/signature", "internal/..."}},

	{packages: "client/...", may: []string{"client/...", "internal/..."}},
	{packages: "console/...", may: []string{"console/...", "client/...", "shell", "internal/...", "s3/keyring", "s3/request", "s3/signature", "s3/xmlbody"}, tests: []string{"s3/access"}},
	{packages: "benchmark/...", may: []string{"benchmark/...", "client/...", "internal/..."}},

	// The parts of a master, from the bottom up.
	masterPart("async/...", "async"),
	masterPart("shared", "async"),
	masterPart("node", "async", "shared"),
	masterPart("place", "node"),
	masterPart("plan", "node", "place"),
	masterPart("keylease", "async", "node"),
	masterPart("term/...", "async/...", "node", "term"),
	controller("recovery", "keylease"),
	controller("cleanup"),
	controller("groups"),
	controller("compaction"),
	controller("stores"),
	controller("redundancy", "recovery", "groups", "compaction"),
	controller("vacuum", "compaction", "redundancy"),
	controller("health", "recovery", "redundancy"),
	controller("survive", "recovery", "redundancy"),
	controller("reconcile", "recovery", "cleanup", "redundancy"),
	controller("allocate", "keylease", "recovery", "cleanup"),
	controller("submit", "allocate"),
	controller("registry", "keylease", "recovery", "groups", "redundancy", "reconcile", "allocate"),
	controller("leadership", "keylease", "recovery", "cleanup", "groups", "vacuum", "health", "redundancy", "reconcile", "allocate", "submit", "registry", "stores",
		"survive"),
	{packages: "master/...", may: []string{"master/...", "topology/...", "raftstore/...", "client/...", "internal/..."}},

	// The parts of a volume server, from the bottom up.
	volumePart("core"),
	volumePart("httperr", "core"),
	volumePart("heartbeat", "core"),
	volumePart("scrub", "core"),
	volumePart("heal", "core", "scrub"),
	volumePart("vacuum", "core"),
	volumePart("expiry", "core"),
	volumePart("foreign", "core"),
	volumePart("steps"),
	volumePart("shards", "core", "steps"),
	volumePart("columns", "core", "steps"),
	volumePart("disks", "core"),
	volumePart("blobapi", "core", "httperr"),
	volumePart("adminapi", "core", "httperr", "heartbeat", "scrub", "vacuum", "expiry", "foreign", "shards", "columns", "disks", "blobapi"),
	{packages: "volume/...", may: []string{"volume/...", "replica/...", "replication", "storage/...", "client/...", "internal/..."}},

	// The parts of a filer, from the bottom up. Only httpapi and the wiring in filer may use all.
	filerPart("buffers"),
	filerPart("chunks", "buffers"),
	filerPart("identity", "chunks"),
	filerPart("tree", "chunks"),
	filerPart("rules", "chunks", "tree"),
	filerPart("buckets", "buffers", "chunks", "tree", "rules"),
	{packages: "filer/internal/expiry", may: []string{"filer/objects", "filer/store", "internal/..."}, tests: []string{"filer/objects/...", "filer/store/storetest/..."}},
	{packages: "filer/internal/notify", may: []string{"filer/objects", "filer/store", "internal/..."}, tests: []string{"filer/objects/...", "filer/store/storetest/..."}},
	{packages: "filer/internal/sites", may: []string{"client", "filer/objects", "filer/store", "internal/..."}, tests: []string{"filer/objects/...", "filer/store/storetest/..."}},
	filerPart("fsck", "chunks", "tree", "buckets"),
	filerPart("dump", "chunks", "tree", "buckets"),
	{packages: "filer/objects/...", may: []string{"filer/objects/...", "filer/codec", "filer/store", "internal/..."}, tests: []string{"filer/..."}},
	{packages: "filer/...", may: []string{"filer/...", "client/...", "internal/..."}},

	// The parts of a gateway, from the bottom up. Packages of handlers never meet, and reading an object needs no S3 request.
	s3Part("arg"),
	s3Part("settings"),
	s3Part("reply"),
	s3Part("read", "arg", "reply"),
	s3Part("rights", "arg", "settings"),
	s3Part("call", "arg", "settings", "reply", "rights"),
	s3Part("grants", "arg", "reply", "call"),
	s3Part("write", "arg", "settings", "read", "call", "grants"),
	s3Part("mcadmin", "reply"),
	s3Handlers("bucket"),
	s3Handlers("config"),
	s3Handlers("object", "read", "write"),
	s3Handlers("multipart", "write"),
	s3Handlers("website", "read"),
	{packages: "s3", may: []string{"s3/...", "filer/objects", "filer/codec", "filer/store/...", "client/...", "internal/..."}},
	{packages: "s3/...", may: []string{"s3/...", "client/...", "internal/..."}},
	{packages: "cmd/...", may: []string{"..."}},
	{packages: "deploy/demo"},
	{packages: "tools/...", may: []string{"..."}},
}

// subject is the floor of the packages in a folder of internal, which may use each other and these other folders.
func subject(name string, uses ...string) floor {
	f := floor{packages: "internal/" + name + "/...", may: []string{"internal/blob", "internal/wire"}}
	for _, folder := range append(uses, name) {
		f.may = append(f.may, "internal/"+folder+"/...")
	}
	return f
}

// masterPart is the floor of a package below master/internal that may use these others.
func masterPart(name string, uses ...string) floor {
	f := floor{packages: "master/internal/" + name, may: []string{"master/state", "topology/...", "raftstore", "client", "internal/..."}}
	for _, other := range uses {
		f.may = append(f.may, "master/internal/"+other)
	}
	return f
}

// filerPart is the floor of a package below filer/internal that may use these others.
func filerPart(name string, uses ...string) floor {
	f := floor{packages: "filer/internal/" + name, may: []string{"filer/codec", "filer/store", "client", "internal/..."},
		tests: []string{"filer/internal/fakecluster", "filer/store/storetest/..."}}
	for _, other := range uses {
		if f.may = append(f.may, "filer/internal/"+other); other == "tree" {
			f.may = append(f.may, "filer/objects")
		}
	}
	return f
}

// s3Part is the floor of a package below s3/internal that may use these others.
func s3Part(name string, uses ...string) floor {
	f := floor{packages: "s3/internal/" + name, may: []string{"s3/access", "s3/checksum", "s3/cors", "s3/keyring", "s3/request", "s3/s3err", "s3/signature",
		"s3/xmlbody", "filer/objects", "filer/store", "client", "internal/..."}, tests: []string{"filer/objects/objectstest", "filer/store/storetest/..."}}
	for _, other := range uses {
		f.may = append(f.may, "s3/internal/"+other)
	}
	return f
}

// s3Handlers is s3Part for a package that serves operations.
func s3Handlers(name string, uses ...string) floor {
	return s3Part(name, append(uses, "arg", "settings", "reply", "rights", "call", "grants")...)
}

// controller is masterPart for a package that works within a term.
func controller(name string, uses ...string) floor {
	f := masterPart(name, append(uses, "async", "shared", "node", "place", "plan", "term")...)
	f.tests = []string{"master/internal/term/termtest", "master/internal/async/asynctest"}
	return f
}

// volumePart is the floor of a package below volume/internal that may use these others.
func volumePart(name string, uses ...string) floor {
	f := floor{packages: "volume/internal/" + name, may: []string{"volume/report", "replica/...", "replication", "storage/...", "client", "internal/..."}}
	for _, other := range uses {
		f.may = append(f.may, "volume/internal/"+other)
	}
	return f
}

// A reserve keeps imports to the packages that match one of the patterns in only, or away from those that
// match one of the patterns in never.
type reserve struct {
	imports     []string
	only, never []string
	why         string
}

var reserves = []reserve{
	{
		imports: []string{"github.com/spf13/cobra", "github.com/spf13/pflag", "flag", "github.com/golang/glog"},
		only:    []string{"cmd/...", "tools/...", "internal/test/seeded"},
		why:     "flags and the global log belong to the command line; a Config and a logger are handed down",
	},
	{
		imports: []string{"net", "net/http/...", "github.com/valyala/fasthttp/..."},
		never:   []string{"internal/blob", "internal/disk/vfs", "internal/wire", "storage/...", "replication/...", "topology/..."},
		why:     "pure code can be simulated",
	},
	{
		imports: []string{"net/http/...", "github.com/valyala/fasthttp/..."},
		never:   []string{"replica/...", "replication/...", "raftstore/..."},
		why:     "the transport of the servers is the servers' choice",
	},
	{
		imports: []string{"net/http/...", "github.com/valyala/fasthttp/...", "weed/internal/http/httpx"},
		never:   []string{"filer/internal/chunks", "filer/internal/tree", "filer/internal/rules", "filer/internal/buckets", "filer/internal/fsck"},
		why:     "the gateway and the filer's HTTP API both use these parts",
	},
	{
		imports: []string{"weed/internal/test/testcluster"},
		only:    []string{"internal/test/testcluster"},
		why:     "it starts every server, for tests",
	},
}

// known are packages that must have been read, or the tests look at the wrong tree.
var known = []string{
	"internal/arch", "internal/blob", "internal/disk/vfs", "internal/wire", "client", "master", "raftstore", "topology",
}

// matches reports whether name is what pattern says: exactly, or under it for a pattern in "...".
func matches(pattern, name string) bool {
	if pattern == "..." {
		return true
	}
	if above, ok := strings.CutSuffix(pattern, "/..."); ok {
		return name == above || strings.HasPrefix(name, above+"/")
	}
	return pattern == name
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(p string) bool { return matches(p, name) })
}

func checkFloors(tr *tree) (broken []string) {
	for _, f := range tr.files {
		i := slices.IndexFunc(floors, func(fl floor) bool { return matches(fl.packages, f.pkg) })
		if i < 0 {
			broken = append(broken, fmt.Sprintf("%s: package %s has no floor", f.path, f.pkg))
			continue
		}
		may := floors[i].may
		if f.test { // and the package itself, and the cluster that stands for all servers
			may = slices.Concat([]string{f.pkg, "internal/..."}, floors[i].tests, may)
		}
		for _, imported := range f.imports() {
			inside, ours := strings.CutPrefix(imported, tr.module+"/")
			if ours && !matchesAny(may, inside) {
				broken = append(broken, fmt.Sprintf("%s: %s may not import %s", f.path, floors[i].packages, imported))
			}
			if f.test {
				continue
			}
			for _, r := range reserves {
				away := r.only != nil && !matchesAny(r.only, f.pkg) || matchesAny(r.never, f.pkg)
				if away && matchesAny(r.imports, imported) {
					broken = append(broken, fmt.Sprintf("%s: imports %s: %s", f.path, imported, r.why))
				}
			}
		}
	}
	return broken
}

// shadowed returns the floors that can never apply, because an earlier floor matches all their packages.
func shadowed(floors []floor) (broken []string) {
	for i, later := range floors {
		top, deep := strings.CutSuffix(later.packages, "/...")
		for _, earlier := range floors[:i] {
			if matches(earlier.packages, top) && (!deep || strings.HasSuffix(earlier.packages, "...")) {
				broken = append(broken, fmt.Sprintf("the floor of %s is shadowed by the floor of %s: move it up", later.packages, earlier.packages))
			}
		}
	}
	return broken
}

func TestNoFloorIsShadowed(t *testing.T) {
	report(t, shadowed(floors))
	for _, c := range []struct {
		first, second string
		want          int
	}{{"a/...", "a/b", 1}, {"a/...", "a", 1}, {"a/...", "a/b/...", 1}, {"a", "a", 1}, {"...", "a", 1}, {"a", "a/...", 0}, {"a/b", "a/...", 0}, {"a/...", "ab", 0}} {
		if got := shadowed([]floor{{packages: c.first}, {packages: c.second}}); len(got) != c.want {
			t.Errorf("%s above %s: %q", c.first, c.second, got)
		}
	}
}

func TestFloors(t *testing.T) {
	tr := project(t)
	for _, pkg := range known {
		if !slices.ContainsFunc(tr.files, func(f *file) bool { return f.pkg == pkg }) {
			t.Errorf("package %s was not seen", pkg)
		}
	}
	report(t, checkFloors(tr))
}

func TestFloorsFindWhatIsBroken(t *testing.T) {
	for _, c := range []struct {
		path, imports string
		want          string // "" for a sound file
	}{
		{"storage/a.go", "weed/internal/blob", ""},
		{"storage/a.go", "weed/storage/needle", ""},
		{"storage/needle/a.go", "weed/internal/disk/vfs", ""},
		{"storage/a.go", "weed/internal/wire", "storage/... may not import weed/internal/wire"},
		{"storage/a.go", "weed/storage2", "may not import"},
		{"storage/a.go", "net/http", "pure code"},
		{"storage/a.go", "net/http/httptest", "pure code"},
		{"storage/a_test.go", "weed/volume", "may not import"},
		{"storage/a_test.go", "weed/internal/test/testcluster", ""},
		{"storage/a_test.go", "flag", ""},
		{"internal/disk/vfs/a.go", "weed/internal/blob", "may not import"},
		{"internal/wire/a.go", "github.com/valyala/fasthttp", "pure code"},
		{"internal/http/httpx/a.go", "weed/internal/wire", ""},
		{"internal/http/httpx/a.go", "weed/client", "may not import"},
		{"internal/test/testcluster/a.go", "weed/master", ""},
		{"internal/erasure/a.go", "weed/internal/wire", "may not import"},
		{"internal/security/auth/a.go", "weed/internal/http/httpx", "may not import"},
		{"internal/stray/a.go", "fmt", "has no floor"},
		{"topology/a.go", "weed/storage", "may not import"},
		{"raftstore/a.go", "weed/internal/blob", "may not import"},
		{"storage/a.go", "weed/replica", "may not import"},
		{"storage/a_test.go", "weed/replica", ""},
		{"replication/a.go", "weed/storage", "may not import"},
		{"replication/a.go", "net", "pure code"},
		{"replica/a.go", "weed/storage", ""},
		{"master/internal/redundancy/a.go", "weed/master/internal/groups", ""},
		{"master/internal/redundancy/a.go", "weed/master/internal/reconcile", "may not import"},
		{"master/internal/term/a.go", "weed/master/internal/vacuum", "may not import"},
		{"master/internal/vacuum/a_test.go", "weed/master/internal/httpapi", "may not import"},
		{"replica/a.go", "weed/volume", "may not import"},
		{"replica/a.go", "net/http", "transport"},
		{"master/a.go", "weed/raftstore", ""},
		{"master/a.go", "weed/volume", "may not import"},
		{"master/a.go", "weed/internal/test/testcluster", "it starts every server"},
		{"volume/a.go", "weed/topology", "may not import"},
		{"volume/a.go", "weed/storage", ""},
		{"volume/internal/scrub/a.go", "weed/volume/internal/blobapi", "may not import"},
		{"filer/store/bolt/a.go", "weed/filer/store", ""},
		{"filer/internal/chunks/a.go", "weed/filer/internal/tree", "may not import"},
		{"filer/internal/tree/a.go", "weed/internal/http/httpx", "both use these parts"},
		{"internal/meta/kvstore/a.go", "weed/internal/meta/kv/boltkv", "may not import"},
		{"filer/a.go", "weed/storage", "may not import"},
		{"s3/internal/read/a.go", "weed/s3/internal/call", "may not import"},
		{"s3/internal/multipart/a.go", "weed/s3/internal/object", "may not import"},
		{"client/a.go", "weed/internal/blob", ""},
		{"client/a.go", "weed/volume", "may not import"},
		{"benchmark/a.go", "weed/client", ""},
		{"benchmark/a.go", "weed/master", "may not import"},
		{"volume/a.go", "github.com/golang/glog", "command line"},
		{"client/a.go", "flag", "command line"},
		{"cmd/master.go", "github.com/spf13/cobra", ""},
		{"cmd/weed/main.go", "weed/cmd", ""},
		{"master/a.go", "weed/cmd", "may not import"},
		{"extra/a.go", "fmt", "package extra has no floor"},
	} {
		tr := broken(t, map[string]string{c.path: "package p\n\nimport _ \"" + c.imports + "\"\n"})
		got := strings.Join(checkFloors(tr), "\n")
		if c.want == "" && got != "" || !strings.Contains(got, c.want) {
			t.Errorf("%s importing %s: %q, want %q", c.path, c.imports, got, c.want)
		}
	}
}
