package arch

import (
	"bytes"
	"fmt"
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// needingTools are the packages with which a test starts other programs, or mounts disks.
var needingTools = []string{"os/exec", "weed/internal/test/cassandratest", "weed/internal/test/loopdisk", "weed/internal/test/miniotest",
	"weed/internal/test/need", "weed/internal/test/pgtest", "weed/internal/test/redistest", "weed/internal/test/testcluster", "weed/internal/test/testproc"}

// runningGo are the files of "make test" that start Go or weed. tree_test.go also starts git, and works without it.
var runningGo = []string{"cmd/weed/main_test.go", "shell/json_fields_test.go", "internal/arch/tree_test.go",
	"internal/test/sweep/source_test.go", "internal/test/sweep/store_test.go"}

// checkTiers keeps the build tag the only way to choose tests, and their seeds fixed.
func checkTiers(tr *tree) (broken []string) {
	for _, f := range tr.files {
		isIntegration := bytes.HasPrefix(f.source, []byte("//go:build integration"))
		for _, imported := range f.imports() {
			if f.test && !isIntegration && slices.Contains(needingTools, imported) && !slices.Contains(runningGo, f.path) {
				broken = append(broken, fmt.Sprintf("%s: imports %s, so it must begin with //go:build integration", f.path, imported))
			}
		}
		for n := range ast.Preorder(f.syntax) {
			var advice string
			switch skips := selects(n, "t", "Skip") || selects(n, "t", "Skipf") || selects(n, "t", "SkipNow"); {
			case selects(n, "testing", "Short"):
				advice = "choose tests with a build tag"
			case selects(n, "rapid", "Check") && f.pkg != "internal/test/seeded":
				advice = "use seeded.Check, whose seed is fixed"
			case skips && f.pkg != "internal/test/thin" && (isIntegration || strings.HasPrefix(f.pkg, "internal/test/")):
				advice = "fail with package need instead of skipping"
			default:
				continue
			}
			broken = append(broken, fmt.Sprintf("%s: %s", tr.fset.Position(n.Pos()), advice))
		}
	}
	return broken
}

func TestTiers(t *testing.T) { report(t, checkTiers(project(t))) }
