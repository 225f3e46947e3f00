package cmd

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
)

// release is the version number of this source. It is a constant, because a clone may have no tags. The packages and the image take
// their version from here.
const release = "0.9.0"

// The linker may set these: -ldflags "-X weed/cmd.version=1.2.3 -X weed/cmd.commit=6125716f9716".
var version, commit string

// Version returns the version number of this build.
func Version() string { return cmp.Or(version, release) }

// recordedCommit returns the commit that Go has recorded, with "-dirty" if files were changed, or "".
func recordedCommit(info *debug.BuildInfo) (id string) {
	var mark string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			id = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			mark = "-dirty"
		}
	}
	return id + mark
}

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version.",
		Long:    "Print the version of weed, the version of Go, the target system and, if it is known, the commit.",
		Example: "weed version",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			line := fmt.Sprintf("weed %s %s %s/%s", Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			id := commit
			if info, ok := debug.ReadBuildInfo(); ok && id == "" {
				id = recordedCommit(info)
			}
			if id != "" {
				line += " commit " + id
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), line)
			return err
		},
	}
}
