package problems

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/wire"
)

var update = flag.Bool("update", false, "rewrite testdata/kinds.txt and docs/reference/problems.md")

// A store is what the masters report. A healthy store has three machines with a master and a volume server each.
type store struct {
	client.ClusterStatus
	wire.Overview
	noted []Problem // by the tool itself
}

var testTime = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)

func healthyStore() *store {
	s := &store{ClusterStatus: client.ClusterStatus{Leader: "b:9333"}, Overview: wire.Overview{DefaultReplication: "001"}}
	for _, host := range []string{"a", "b", "c"} {
		s.Members = append(s.Members, client.Member{Address: host + ":9333", Voter: true})
		s.Servers = append(s.Servers, wire.ServerOverview{Role: wire.RoleVolume, Address: host + ":8080", FreeSlots: 1, Disks: []wire.Disk{{Dir: "/mnt/" + host}}})
	}
	return s
}

func (s *store) findings() []Finding {
	return ByCause(append(Of(&s.ClusterStatus, &s.Overview, testTime), s.noted...), append(MasterServers(&s.ClusterStatus, testTime), Servers(&s.Overview)...))
}

func withDisk(d wire.Disk) func(*store) {
	d.Dir, d.Reason = "/mnt/a", "input/output error"
	return func(s *store) { s.Servers[0].Disks[0] = d }
}

func withTrouble(kind wire.TroubleKind, causes wire.ReadOnlyCauses, volumes int) func(*store) {
	d := wire.Diagnosis{Kind: kind, Causes: causes, Servers: []string{"a:8080"}, Reason: "some words"}
	return func(s *store) { s.Troubles = append(s.Troubles, wire.Trouble{Diagnosis: d, Volumes: volumes}) }
}

func withWarning(kind, subject string) func(*store) {
	return func(s *store) {
		s.StoreWarnings = []wire.StoreWarning{{Kind: kind, Subject: subject, What: "New words.", Advice: "New advice."}}
	}
}

func withStranger(kind string) func(*store) {
	return func(s *store) {
		s.StoreWarnings = []wire.StoreWarning{{Kind: kind, Server: "d:8080", Subject: "5be1c07a9d3f4826", Store: "e40d7713a2c9b85f"}}
	}
}

// withCertificate has two processes report the same certificate.
func withCertificate(left time.Duration) func(*store) {
	report := wire.HostTrouble{Host: "a", Certificates: []wire.DueCertificate{{File: "/etc/weed/tls.crt", NotAfter: testTime.Add(left).Unix()}}}
	return func(s *store) { s.Hosts = []wire.HostTrouble{report, report} }
}

func withNote(kind Kind) func(*store) {
	return func(s *store) { s.noted = []Problem{New(kind, Fields{"reason": "no response"})} }
}

// faults has a fault for each kind, after which that kind is the first finding.
var faults = map[Kind]func(*store){
	NoLeader:              func(s *store) { s.Leader = "" },
	NoLeaderOnDisks:       func(s *store) { s.Leader, s.Members[0].Machine = "", "nas" },
	PermissionDenied:      withDisk(wire.Disk{DeniedPath: "/mnt/a/3.dat", DeniedUser: "998:998"}),
	CertificateExpired:    withCertificate(-time.Hour),
	CertificateExpires:    withCertificate(time.Hour),
	VolumesUnreadable:     withTrouble(wire.TroubleAway, 0, 41),
	StripesUnreadable:     withTrouble(wire.TroubleStripesLost, 0, 2),
	ColumnsMissing:        withTrouble(wire.TroubleColumnMissing, 0, 2),
	WritesUnstriped:       func(s *store) { s.Unstriped = "a disk is missing" },
	VolumesUnsynced:       withTrouble(wire.TroubleUnsynced, 0, 2),
	VolumesLackWrites:     withTrouble(wire.TroubleLacksWrites, 0, 1),
	VolumesOlder:          withTrouble(wire.TroubleOlder, 0, 1),
	WritesUnknown:         withTrouble(wire.TroubleUnknownWrites, 0, 1),
	VolumesLostEnd:        withTrouble(wire.TroubleLostEnd, wire.ReadOnlyLostEnd, 1),
	RestoreUnfinished:     withWarning(wire.StoreRestoring, ""),
	FilesLost:             withWarning(wire.StoreLostFiles, "2 files and objects"),
	MetadataMissing:       withWarning(wire.StoreMissing, "7f (/data/filer)"),
	ChunksWithoutMetadata: withWarning(wire.StoreUnknownChunks, "5f0c2a9e41d7b386"),
	DiskDamaged:           withDisk(wire.Disk{Damaged: 1}),
	MetadataShared:        withWarning(wire.StoreShared, "7f (redis)"),
	StrangeVolumes:        withStranger(wire.StoreStrangeVolumes),
	StrangeMetadata:       withStranger(wire.StoreStrangeMetadata),
	StoreUnaccepted:       withStranger(wire.StoreUnaccepted),
	ServersAwaited:        func(s *store) { s.Awaits = "start d:8080" },
	NoVolumeServer:        func(s *store) { s.Servers = nil },
	ServerUnready: func(s *store) {
		s.Servers[0] = wire.ServerOverview{Role: wire.RoleFiler, Address: "a:8888", Unready: "no database"}
	},
	TooFewDisks:         func(s *store) { s.Servers[0].Disks[0].State, s.Servers[1].Disks[0].State = "full", "full" },
	Exposed:             func(s *store) { s.Exposed = true },
	MachineDown:         func(s *store) { s.Servers[0].DownSince, s.Members[0].MissingSeconds = 1, 1 },
	ServersDown:         func(s *store) { s.Servers[0].DownSince, s.Servers[1].DownSince, s.Servers[1].Address = 1, 1, "a:8081" },
	OnlyStateDiskBroken: func(s *store) { s.Members = s.Members[:1]; withDisk(wire.Disk{State: "failed", HoldsState: true})(s) },
	StateDiskBroken:     withDisk(wire.Disk{State: "failed", HoldsState: true, Volumes: 1}),
	NeededDiskBroken:    withDisk(wire.Disk{State: "read-only", Volumes: 1, Needed: 1}),
	PiecesLeaked:        withWarning(wire.StoreLeaked, "12 pieces"),
	OnlyCopyDiskBroken:  withDisk(wire.Disk{State: "read-only", Volumes: 1}),
	DiskBroken:          withDisk(wire.Disk{State: "failed", Volumes: 2, Computable: 2}),
	DiskForeign:         withDisk(wire.Disk{State: "missing", Foreign: true}),
	NoLeaderAmongOthers: func(s *store) { s.Leader, s.Members[0].MissingSeconds, s.Members[0].Foreign = "", 1, true },
	DiskRemoved:         withDisk(wire.Disk{State: "missing", Use: wire.DiskRemoved}),
	ServerDown:          func(s *store) { s.Servers[0].DownSince, s.Servers[0].Volumes = 1, 3 },
	ServersSlow:         func(s *store) { s.Servers[0].DownSince, s.Servers[0].Slow = 1, true },
	MasterForeign: func(s *store) {
		m := &s.Members[0]
		m.MissingSeconds, m.Foreign, m.Store, m.WantedStore = 1, true, "00000000000000aa", "00000000000000bb"
	},
	MasterDown:  func(s *store) { s.Members[0].MissingSeconds = 1 },
	RepairStuck: func(s *store) { s.Work = []wire.Work{{Kind: wire.WorkRepair, Stuck: "add a disk", StuckVolume: 7}} },
	CopiesMissing: func(s *store) {
		withTrouble(wire.TroubleCopyMissing, 0, 5)(s)
		withTrouble(wire.TroubleShardMissing, 0, 6)(s)
	},
	CopiesDamaged: withTrouble(wire.TroubleReadOnly, wire.ReadOnlyDamaged, 1),
	SharedDevice: func(s *store) {
		s.Servers[0].Machine, s.Servers[0].Disks = "nas", []wire.Disk{{Dir: "/d1", SharedDevice: "sda"}, {Dir: "/d2", SharedDevice: "sda"}}
	},
	DiskFull:          withDisk(wire.Disk{ShortBytes: 1 << 20}),
	CopiesOnBadDisk:   withTrouble(wire.TroubleReadOnly, wire.ReadOnlyNoSpace, 2),
	CopiesReadOnly:    withTrouble(wire.TroubleReadOnly, wire.ReadOnlyMarked, 1),
	CopiesBehind:      withTrouble(wire.TroubleCatchingUp, 0, 1),
	VolumesDegraded:   withTrouble("of_a_later_release", 0, 1),
	EmptyServerDown:   func(s *store) { s.Servers[0].DownSince, s.Servers[0].Empty = 1, true },
	MetadataDegraded:  withWarning(wire.StoreDegraded, "a:9333 is catching up"),
	MasterUnfit:       func(s *store) { s.Members[0].Trouble = "has a full disk, at /m: free some space there" },
	Settling:          func(s *store) { s.Settling = true },
	MetadataDifferent: withWarning(wire.StoreDifferent, "7f (/f1), 8a (/f2)"),
	MetadataUnchecked: withWarning(wire.StoreUnchecked, "7f (/data/filer)"),
	StripesUnverified: withWarning(wire.StoreUnverified, "7f (/data/filer)"),
	DatabaseUnsafe:    withWarning(wire.StoreAtRisk, "PostgreSQL has fsync=off: a power failure can destroy the database. Set fsync=on"),
	MetadataOneCopy:   withWarning(wire.StoreOneCopy, "7f (/data/filer)"),
	MetadataOther:     withWarning("of_a_later_release", ""),
	OneCopy:           func(s *store) { s.OneCopy = wire.Usage{Volumes: 7, Blobs: 1, Bytes: 900} },
	SurviveShort: func(s *store) {
		s.Survive.Losses, s.Survival = 1, &wire.Survival{Machines: []int{2, 5}, Disks: []int{0, 7}}
	},
	SurviveStuck:      func(s *store) { s.Survive.Waits = "add a disk" },
	ReplicationStuck:  func(s *store) { s.Changing, s.ChangeStuck = 2, "add a disk" },
	WorkStuck:         func(s *store) { s.Work = []wire.Work{{Kind: wire.WorkDrain, Stuck: "add a disk", StuckVolume: 7}} },
	DiskDrainStuck:    withDisk(wire.Disk{Stuck: "no other disk has space"}),
	DiskUnmounted:     withDisk(wire.Disk{Warning: "it was a mount of its own"}),
	DiskOldState:      withDisk(wire.Disk{OldState: true}),
	BackupFailed:      func(s *store) { s.Backup.Failure = "site.key: {reason} no such file" },
	ClockJumped:       withClock(10, "", true),
	ClockWrong:        withClock(10, "b:9333", false),
	ClockUnsaved:      func(s *store) { s.Clock.Unsaved = "a:9333" },
	BackupMisdated:    func(s *store) { s.Backup.Time = testTime.AddDate(10, 0, 0).Unix() },
	BackupLate:        func(s *store) { s.Backup.Time = testTime.AddDate(0, 0, -3).Unix() },
	MirrorTrouble:     withWarning(wire.StoreSiteTrouble, "photos: the mirror is full."),
	ServerUnreachable: func(s *store) { s.Unreached = []wire.Unreached{{Server: "a:8080", Reason: "connection refused"}} },
	ReplicationUnplaced: func(s *store) {
		s.DefaultReplication, s.Unplaced = "110", "Replication 110 needs free slots in 2 data centers."
	},
	FilerUnplaced: func(s *store) {
		s.OwnUnplaced = []wire.OwnUnplaced{{Server: "10.0.0.1:8888", Replication: "110", Reason: "Replication 110 needs free slots in 2 data centers."}}
	},
	RequestsFail: func(s *store) {
		s.Failures = []wire.Failure{{Role: wire.RoleFiler, Server: "b:8888", Operation: "read", Cause: "over", Count: 9},
			{Role: wire.RoleGateway, Server: "a:8333", Operation: "PutObject", Cause: "the disks are full", Count: 2, Ongoing: true}}
	},
	NoFreeSlot: func(s *store) { s.Servers[0].FreeSlots, s.Servers[1].FreeSlots, s.Servers[2].FreeSlots = 0, 0, 0 },
	MetadataSpaceLow: func(s *store) {
		s.Metadata = []wire.MetadataCopy{{Server: "a:9333", Dir: "/ssd/filer", Bytes: 60 << 30, FreeBytes: 50 << 30}}
	},
	DiskFills:  withDisk(wire.Disk{SpareBytes: 1 << 30, FullAtSecond: testTime.AddDate(0, 0, 10).Unix()}),
	Unbalanced: func(s *store) { s.Space = &wire.Space{UsableBytes: 1 << 20, BalancedBytes: 1 << 30} },
	LossStopsWrites: func(s *store) {
		s.Space = &wire.Space{UsableBytes: 1 << 30, BalancedBytes: 1 << 30, LossStopsWrites: true}
	},
	NoGateway:  func(s *store) { s.LostGateway = "a:8333" },
	SecretOpen: func(s *store) { s.Hosts = []wire.HostTrouble{{Host: "a", OpenSecret: "/nas/cluster.secret"}} },
	MemoryShort: func(s *store) {
		s.Hosts = []wire.HostTrouble{{Host: "a", MemoryBytes: 512 << 20, NeededBytes: 1 << 30}}
	},
	VacuumsHeld: withDisk(wire.Disk{Unfreed: wire.Unfreed{Bytes: 60 << 20, Lasts: true}}),
	DiskWorn:    withDisk(wire.Disk{BadSectors: wornSectors, Volumes: 1}),
	ScrubLate:   withDisk(wire.Disk{Scrub: wire.DiskScrub{Late: true, OldestSeconds: 4e6, DeadlineSeconds: 3e6, BytesPerSecond: 1 << 20}}),
	MetadataOutgrown: func(s *store) {
		s.Outgrown = &wire.Outgrown{Bytes: 4 << 30, Copies: 3, MemoryBytes: 8 << 30, Flag: "-disks.metadata"}
	},
	DiskUnused:          withDisk(wire.Disk{Unused: "it is too small"}),
	SurviveFlag:         func(s *store) { s.Survive = wire.Survive{Losses: 2, Flag: 1} },
	ReplicationChanging: func(s *store) { s.Changing = 2 },
	Leftovers:           func(s *store) { s.Leftovers = []wire.Leftover{{Volume: 7, Set: 9, Bytes: 1 << 30}} },
	Orphans:             func(s *store) { s.Orphans = 2 },
	MarginsUnknown:      withNote(MarginsUnknown),
	MirrorsUnknown:      withNote(MirrorsUnknown),

	DrainedDiskAway:    withDrainedDisk(""),
	DrainedDiskRemoved: withDrainedDisk(wire.DiskRemoved),
}

// wantFile compares a text with a file, line by line.
func wantFile(t *testing.T, path, got string) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil || string(want) != got {
		changed := slices.DeleteFunc(slices.Collect(strings.Lines(got)), func(line string) bool { return strings.Contains(string(want), line) })
		t.Errorf("%s is stale (%v): run go test -update if this is intended:\n%s", path, err, strings.Join(changed, ""))
	}
}

// TestEveryKind pins the weight, the sentences and the command of each kind. A test of package cmd parses the commands of that file.
func TestEveryKind(t *testing.T) {
	if found := healthyStore().findings(); len(found) > 0 {
		t.Fatalf("a healthy store has %+v", found)
	}
	var text strings.Builder
	for i, r := range table {
		s := healthyStore()
		if fault := faults[r.kind]; fault != nil {
			fault(s)
		}
		found := s.findings()
		if len(found) == 0 || found[0].Kind != r.kind || r.kind.rank() != i {
			t.Fatalf("%s needs one row, and a fault that causes it: got %+v", r.kind, found)
		}
		if i > 0 && r.weight == Error && table[i-1].weight == Warning {
			t.Errorf("the error %s comes after a warning", r.kind)
		}
		p := found[0]
		fmt.Fprintf(&text, "%s: %s%s\n", p.Kind, p.Weight, map[bool]string{true: ", unsafe"}[p.Unsafe])
		for _, line := range [][2]string{{"what", p.What}, {"then", p.Then}, {"details", p.Details}, {"command", p.Command}} {
			if line[1] != "" {
				fmt.Fprintf(&text, "\t%s: %s\n", line[0], line[1])
			}
		}
	}
	wantFile(t, "testdata/kinds.txt", text.String())
}

func TestManualListsTheTable(t *testing.T) {
	const path, head = "../../../docs/reference/problems.md", "| kind | weight | message | command |\n|---|---|---|---|\n"
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text, _, _ := strings.Cut(string(page), head)
	text += head
	for _, r := range table {
		f := Fields{}
		for _, match := range placeholder.FindAllStringSubmatch(fmt.Sprint(r.what, r.command), -1) {
			f[strings.ToLower(match[1])] = strings.ToUpper(match[1])
		}
		p := New(r.kind, f)
		if p.Command != "" {
			p.Command = "`" + p.Command + "`"
		}
		text += fmt.Sprintf("| `%s` | %s%s | %s | %s |\n", p.Kind, p.Weight, map[bool]string{true: ", unsafe"}[p.Unsafe], p.What, p.Command)
	}
	wantFile(t, path, text)
}

// After a pause of the whole store, a new leader has not heard of any slot yet.
func TestUnreportedSlotsAreNotCalledFull(t *testing.T) {
	s := healthyStore()
	faults[NoFreeSlot](s)
	if s.Survival = (&wire.Survival{Partial: true}); len(s.findings()) > 0 {
		t.Errorf("%+v", s.findings())
	}
}
