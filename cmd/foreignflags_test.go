package cmd

import (
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"weed/cmd/internal/cli"
	"weed/internal/test/thin"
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
		"volume -mserver=a:9333.19333,b:1.2 -disk=hdd,hdd":                        "volume --master=a:9333,b:1",
		"volume -disk=hdd,ssd":                                                    "-disk of SeaweedFS is not supported",
		"filer -dirListLimit=1000000":                                             "filer --dirListLimit=10000",
		"mini":                                                                    `"mini" is a command of SeaweedFS. Here, weed server -dir=./data -s3 -filer runs a whole store. In a container, add -ip.bind=0.0.0.0 -readTokens`,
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

// A start script may name any flag with its default value. weed takes such a flag, or refuses it with a reason.
func TestAllFlagsOfSeaweedFS(t *testing.T) {
	thin.Omit(t)
	text, err := os.ReadFile("testdata/seaweedfs-flags.txt")
	if err != nil {
		t.Fatal(err)
	}
	var refused []string
	for _, line := range strings.Split(strings.TrimSpace(string(text)), "\n")[1:] {
		name, flags, _ := strings.Cut(line, " ")
		for flag := range strings.FieldsSeq(flags) {
			args := []string{name, "-" + flag}
			if name == "weed" {
				args = []string{"-" + flag, "server"}
			}
			root := newRoot()
			root.SetErr(io.Discard)
			switch _, _, err := cli.Normalise(root, args); {
			case err == nil:
			case strings.Contains(err.Error(), "of SeaweedFS is not supported: "):
				refused = append(refused, name+" -"+flag)
			default:
				t.Errorf("%s: %v", args, err)
			}
		}
	}
	// Each of these asks for a protection, a service or a place of data that weed would not give.
	want := []string{"filer -s3.iam.readOnly=true", "filer -s3.port.iceberg=8181", "s3 -filer=localhost:8888", "s3 -iam.readOnly=true",
		"s3 -port.iceberg=8181", "server -s3.iam.readOnly=true", "server -s3.port.iceberg=8181"}
	if !slices.Equal(refused, want) {
		t.Errorf("refused: %q", refused)
	}
}
