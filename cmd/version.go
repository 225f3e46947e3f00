package cmd

import (
	"fmt"
	"runtime"
	"runtime/debug"
	"strings"

	"github.com/spf13/cobra"

	"weed/cmd/internal/cli"
)

// version is set by the linker: -ldflags "-X weed/cmd.version=v1.2.3".
var version string

// Version returns the version of this build: what the linker was told, else what Go has recorded of the repository.
func Version() string {
	if version != "" {
		return version
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		return recorded(info)
	}
	return "devel"
}

// recorded returns the tag that was built, or the commit, as the Makefile names them: with "-dirty" if files were changed.
func recorded(info *debug.BuildInfo) string {
	var commit, mark string
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			commit = s.Value[:min(12, len(s.Value))]
		case s.Key == "vcs.modified" && s.Value == "true":
			mark = "-dirty"
		}
	}
	tag, _, _ := strings.Cut(info.Main.Version, "+dirty")
	switch {
	case tag != "" && tag != "(devel)" && (commit == "" || !strings.HasSuffix(tag, commit)): // Go names an untagged commit by its time, too
		return tag + mark
	case commit != "":
		return commit + mark
	}
	return "devel"
}

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Print the version.",
		Long:    "Print the version of weed, of the Go that built it, and the system that it was built for.",
		Example: "weed version",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintf(cmd.OutOrStdout(), "weed %s %s %s/%s\n",
				Version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
			return err
		},
	}
}
