package main

import (
	"cmp"
	"os"
	"slices"
)

// longParts returns the parts of the long run. Each has 20 minutes on two cores, and all together have 150.
// A part leaves out the tests that the gate or an earlier part runs in the same way.
func longParts() []*part {
	return slices.Concat(raceParts(), toolParts(), clusterParts(), faultParts(), lifeParts())
}

// processes is a step with tests of testcluster, by their files or names.
func processes(name string, of tier, picks string) *step {
	return &step{name: name, tier: of, picks: in(cluster, picks)}
}

// target is a step that calls make. The target must run the picked tests.
func target(args string, of tier, picks ...string) *step {
	return &step{name: "make " + args, make: args, tier: of, picks: picks}
}

func (s *step) with(flags string) *step {
	s.flags = flags
	return s
}

func (s *step) withNewSeed() *step {
	s.seeded = true
	return s
}

func raceParts() []*part {
	return []*part{{
		name: "race-blobs", about: "the race detector: masters, volume servers and storage",
		steps: []*step{{name: "make test with the race detector", race: true,
			picks: in(".", "master/... raftstore/... replication/... storage/... takeover/... topology/... volume/... internal/erasure/... internal/test/...")}},
	}, {
		name: "race-names", about: "the race detector: filers, gateways, metadata, tools and the rest",
		steps: []*step{{name: "make test with the race detector", race: true, picks: []string{"..."}}},
	}}
}

// toolParts have the tests that need other programs.
func toolParts() []*part {
	return []*part{{
		name: "databases", about: "PostgreSQL, Redis and Cassandra", tools: "debian-packages cluster-tools",
		steps: []*step{
			{name: "the stores, with the race detector", tier: integration, race: true,
				picks: in(".", "filer/... internal/meta/kv/pgkv/* internal/meta/pgstore/*")},
			processes("servers on a database", integration, "filer_shared migrate postgres* copied_database stripes_metadata"),
		},
	}, {
		name: "browser", about: "the console in Chromium, the task pages of the manual, and Prometheus", tools: "test-tools",
		steps: []*step{processes("the console and the manual", integration, "browser console* tasks website* metrics* monitoring")},
	}, {
		name: "clients", about: "S3 SDKs and tools, mc, Terraform, Django, Consul, and clients of SeaweedFS", tools: "test-tools rare-tools",
		steps: []*step{
			processes("S3 clients and other stores", integration, "s3_clients compatibility mc_admin minio_* tasks_import trace"),
			target("s3-admin-clients", long, in(cluster, "TestS3AdminClients TestMinioEncryption")...),
			target("s3-django", long, in(cluster, "TestS3Django")...),
			target("s3-suite", long, in(cluster, "s3_suite")...),
			target("consul-test", long, in(cluster, "consul")...),
			target("clients", unit),
		},
	}, {
		name: "blobs", about: "clients of SeaweedFS on full and coded volumes, behind nginx", tools: "debian-packages",
		steps: []*step{target("blob-clients", long, in(cluster, "blob_clients")...)},
	}, {
		name: "commands", about: "the command line, the README, and single packages on real disks", tools: "debian-packages cluster-tools releases stores",
		steps: []*step{
			{name: "with the race detector", tier: integration, race: true, picks: []string{"..."}},
			{name: "the README and the scripts", tier: integration, picks: in(".", "deploy/... tools/... internal/arch/* internal/test/loopdisk/*")},
		},
	}, {
		name: "packages", about: "the deb and its upgrades", tools: "debian-packages releases",
		steps: []*step{target("packages-test", unit)},
	}, {
		name: "docker", about: "both images, our Compose files and those for MinIO, under a real engine", tools: "debian-packages stores",
		steps: []*step{target("docker-test", unit)},
	}, {
		name: "helm", about: "the chart at a real API server, and its upgrade under a real kubelet", tools: "debian-packages releases",
		steps: []*step{target("helm-test", unit), target("kubernetes-test", unit), target("kubelet-test", unit)},
	}, {
		name: "upgrades", about: "the data and the running servers of all releases, and the data of SeaweedFS", tools: "cluster-tools releases",
		steps: []*step{
			processes("frozen data", integration, "frozen* new_format seaweedfs takeover stripes_upgrade"),
			processes("older servers beside new servers", long, "upgrade* erasure_long migrate_long survive_long Test*LastRelease TestSurviveIsRaised"),
		},
	}, {
		name: "release", about: "the builds for other systems, arm64 under qemu, and all packages", tools: "debian-packages s3-tools",
		steps: []*step{target("cross", unit), target("arm64-test", unit), target("packages", unit)},
	}}
}

// clusterParts have the tests with real processes that are too heavy for the gate.
func clusterParts() []*part {
	return []*part{{
		name: "disks", about: "disks that fail, hang and fill, and the file systems of a NAS", tools: "debian-packages cluster-tools",
		steps: []*step{processes("disks", integration, "disk* lostdisk* nas* space* survive vacuum*")},
	}, {
		name: "stripes", about: "stripes, erasure coding, backups and restores", tools: "cluster-tools",
		steps: []*step{processes("stripes, shards and backups", integration, "stripes* erasure* backup* restore*")},
	}, {
		name: "cluster", about: "all other tests with real processes: masters, machines, recovery, clocks and rights", tools: "cluster-tools",
		steps: []*step{processes("clusters", integration, "*")},
	}}
}

// faultParts have the seeded tests. Their steps run one test at a time where the tests have bounds on real time.
func faultParts() []*part {
	budget := "-chaos.minutes=" + cmp.Or(os.Getenv("CHAOS_MINUTES"), "0.5")
	return []*part{{
		name: "failover", about: "how long faults pause requests; needs an idle machine", tools: "cluster-tools",
		steps: []*step{
			{name: "a master that hangs", tier: long, picks: in("volume", "TestHeartbeatsLeaveAMasterThatHangs")},
			processes("masters and copies", long, "agree cut_linux failover leaders masters outages replicas replicas_chaos start").
				with("-parallel=1 -chaos.kills=100 -chaos.pause=1m " + budget).withNewSeed(),
		},
	}, {
		name: "chaos", about: "one kind of fault at a time, under heavy load", tools: "cluster-tools",
		steps: []*step{
			processes("objects, shards, stripes, sites and clocks", long, `objects_crash TestObjectsOnPostgres erasure_chaos machines_chaos sites_chaos
				stripes*_long_linux restore_loss_linux clock_long`).with("-parallel=2 " + budget).withNewSeed(),
		},
	}, {
		name: "busy", about: "S3 traffic without retries, while processes stand still or starve",
		steps: []*step{processes("one directory, eight disks and three machines", long, "busy*").with("-chaos.minutes=" + cmp.Or(os.Getenv("CHAOS_MINUTES"), "1")).withNewSeed()},
	}, {
		name: "chaos-disks", about: "each fault on the disk of each role; needs an idle machine", tools: "cluster-tools",
		steps: []*step{processes("three machines on loop devices", long, "machines_disks_linux").withNewSeed()},
	}, {
		name: "sweep", about: "bad requests to the routes of all servers",
		steps: []*step{target("sweep SWEEP_TIME=3m", long, "internal/test/sweep/TestAll").withNewSeed()},
	}, {
		name: "simulators", about: "the simulators with new seeds",
		steps: []*step{
			target("sim BUDGET=45s", unit, in(".", "replication/TestSim filer/internal/sites/TestSim master/internal/plan/Test*Simulator")...).withNewSeed(),
			target("sim-space BUDGET=30s", long, "master/internal/leadership/*").withNewSeed(),
		},
	}, {
		name: "disk-faults", about: "a fault at each operation of a disk",
		steps: []*step{target("faults BUDGET=30s", unit, in("internal/test/voltest", "Test*Operation TestModel")...).withNewSeed()},
	}}
}

func lifeParts() []*part {
	const dir = "internal/test/life"
	lives := func(layouts ...string) (steps []*step) {
		for _, layout := range layouts {
			steps = append(steps, target("life LIFE_MINUTES=1 LIFE_LAYOUT="+layout, long, dir+"/TestLife").withNewSeed())
		}
		return steps
	}
	return []*part{{
		name: "life", about: "a short random life of each layout", tools: "cluster-tools",
		steps: lives("directory", "disks", "survive", "machines", "machines-with-disks", "postgres", "two-sites"),
	}, {
		name: "life-fixed", about: "the lives with fixed steps", tools: "cluster-tools",
		steps: append(lives("scrub", "full", "metadata", "identity", "word", "narrow"), &step{name: "the short life", tier: integration, picks: in(dir, "*")}),
	}, {
		name: "life-plants", about: "a planted bug for each check of the life", tools: "cluster-tools",
		steps: []*step{target("life-plants", long, dir+"/TestPlants")},
	}}
}
