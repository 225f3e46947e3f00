package main

import (
	_ "embed"
	"regexp"
	"strings"
)

const cluster = "internal/test/testcluster"

var (
	//go:embed light.txt
	lightTests string
	//go:embed without-race.txt
	withoutRaceList string

	withoutRace = strings.Fields(uncomment(withoutRaceList))
)

func uncomment(list string) string { return regexp.MustCompile(`#.*`).ReplaceAllString(list, "") }

// gate returns what every change must pass. It has 25 minutes on two cores, so something has to leave when something is added.
func gate() *part {
	return &part{name: "gate", tools: "gate-tools", steps: []*step{
		{name: "format, vet, lint and the Go API", make: "-k fmt vet lint api"},
		{name: "make test, with the simulators and the seeds that once failed", make: "test", picks: []string{"..."}},
		{name: "the simulator of large stores", tier: long, picks: in("master/internal/leadership", "space_sim_long restore_sim")},
		{name: "the race detector in the servers of three machines under faults", make: "chaos-race", tier: integration,
			picks: in(cluster, "TestMachinesChaos")},
		{name: "the race detector in the packages that share most between goroutines", race: true,
			picks: in(".", "client/* replica/... filer/internal/chunks/* internal/meta/forward/*")},
		// These tests mostly wait for timers. More of them at once would starve the servers' elections.
		{name: "the light tests with real processes", tier: integration, picks: in(cluster, uncomment(lightTests)), flags: "-parallel=6"},
		{name: "two dead disks, a backup, an upgrade, a real client, PostgreSQL and the walk-through", tier: integration, picks: in(cluster, `
			TestStripesOutliveTwoDisks TestBackupAndRestore TestUpgradeFromLastRelease TestBoto3 TestObjectsOnPostgres TestWalkThroughInOrder`)},
	}}
}
