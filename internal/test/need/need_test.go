package need

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
)

// failures records why a test would have ended.
type failures struct {
	testing.TB
	text string
}

func (f *failures) Fatalf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) }

func TestWhatIsMissingFailsAndNamesTheCommand(t *testing.T) {
	for _, variable := range []string{"PATH", "HOME", "XDG_CACHE_HOME"} {
		t.Setenv(variable, t.TempDir())
	}
	for want, ask := range map[string]func(testing.TB){
		`redis-server is missing: "make test-tools"`: func(t testing.TB) { Program(t, "redis-server") },
		`stores is missing: "make test-tools"`:       func(t testing.TB) { Cached(t, "stores") },
		`"make s3-suite" installs`:                   func(t testing.TB) { FromTarget(t, "WEEDTEST_UNSET", "s3-suite") },
		"permission denied. Run this test as root":   func(t testing.TB) { Root(t, "mount", fs.ErrPermission) },
	} {
		got := &failures{TB: t}
		if ask(got); !strings.Contains(got.text, want) {
			t.Errorf("the test fails with %q, want %q", got.text, want)
		}
	}
}
