package arch

import (
	"fmt"
	"go/ast"
	"strings"
	"testing"
)

// checkPassive finds what starts a goroutine or a timer in a package that is only to do what it is called for. An errgroup is
// none: its caller waits.
func checkPassive(tr *tree, pkg string) (broken []string) {
	for _, f := range tr.files {
		if f.test || f.pkg != pkg && !strings.HasPrefix(f.pkg, pkg+"/") {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			_, starts := n.(*ast.GoStmt)
			if starts || selects(n, "time", "AfterFunc") || selects(n, "time", "NewTicker") {
				broken = append(broken, fmt.Sprintf("%s: %s is passive, and starts nothing", tr.fset.Position(n.Pos()), pkg))
			}
			return true
		})
	}
	return broken
}

// TestStorageIsPassive: the writers above it decide when something happens.
func TestStorageIsPassive(t *testing.T) { report(t, checkPassive(project(t), "storage")) }

func TestPassiveFindsWhatIsBroken(t *testing.T) {
	for text, want := range map[string]int{
		"func f() { go f() }":                             1,
		"import \"time\"\n\nvar f = time.AfterFunc":       1,
		"import \"time\"\n\nvar f = time.NewTimer":        0,
		"func f(g interface{ Go(func()) }) { g.Go(nil) }": 0,
	} {
		tr := broken(t, map[string]string{"storage/index/a.go": "package p\n\n" + text + "\n", "replica/a.go": "package p\n\nfunc f() { go f() }\n"})
		if got := checkPassive(tr, "storage"); len(got) != want {
			t.Errorf("%s: %q", text, got)
		}
	}
}
