// Package releases names the released versions of weed, and finds their binaries for tests.
//
// releases.txt is the only list. Each line has a number and its commit, oldest first. The Makefile reads the list too, and builds the binaries.
package releases

import (
	_ "embed"
	"strings"
	"testing"

	"weed/internal/test/need"
)

//go:embed releases.txt
var list string

// Last is the number of the latest release.
var Last = func() string {
	words := strings.Fields(list)
	return words[len(words)-2]
}()

// Program returns the path of the binary of a release, such as "0.4.0".
func Program(t testing.TB, number string) string {
	t.Helper()
	return need.Cached(t, "weed-"+number+"/weed")
}
