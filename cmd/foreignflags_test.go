package cmd

import (
	"strings"
	"testing"

	"weed/cmd/internal/cli"
)

func TestForeignFlags(t *testing.T) {
	for line, want := range map[string]string{
		"volume -metricsPort=9325 -port.grpc 18080 -index=leveldb":                "volume",
		"master -volumePreallocate -telemetry=false -peers=none -port=1":          "master --port=1",
		"server -rack=r -master.dir=m -s3.cert.file=c -s3.port.iceberg=0 -volume": "server --volume.rack=r --master.mdir=m --s3.cert=c",
		"filer -defaultStoreDir=f -encryptVolumeData=false":                       "filer --dir=f",
		"filer -encryptVolumeData":                                                "-encryptVolumeData of SeaweedFS is not supported",
		"server -volume.port.public=80":                                           "-volume.port.public of SeaweedFS is not supported",
		"volume -disk=ssd":                                                        "-disk of SeaweedFS is not supported",
		"benchmark -readOnly -fsync -maxCpu 2 -disk=":                             "benchmark --write=false",
		"benchmark -writeOnly=false -debug":                                       "benchmark --read=true",
		"upload -disk=ssd":                                                        "-disk of SeaweedFS is not supported",
		"upload -readOnly":                                                        "unknown flag -readOnly",
		"upload -metricsPort=1":                                                   "unknown flag -metricsPort",
	} {
		root, notes := newRoot(), new(strings.Builder)
		root.SetErr(notes)
		_, args, err := cli.Normalise(root, strings.Fields(line))
		got := strings.Join(args, " ")
		if err != nil {
			got, _, _ = strings.Cut(err.Error(), ":")
		}
		if got != want || err == nil && strings.Count(notes.String(), "\n") != strings.Count(line, " -")-strings.Count(line, " -port=") {
			t.Errorf("%s: %s\n%s", line, got, notes)
		}
	}
}
