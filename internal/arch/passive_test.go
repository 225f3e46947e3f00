package arch

import (
	"fmt"
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// checkPassive finds what starts a goroutine or a timer in a package that is only to do what it is called for.
func checkPassive(tr *tree, pkg string) (broken []string) {
	for _, f := range tr.files {
		if f.test || f.pkg != pkg && !strings.HasPrefix(f.pkg, pkg+"/") {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			_, starts := n.(*ast.GoStmt)
			if s, ok := n.(*ast.SelectorExpr); ok { // of an errgroup or a WaitGroup
				starts = s.Sel.Name == "Go" || s.Sel.Name == "TryGo"
			}
			if starts || selects(n, "time", "AfterFunc") || selects(n, "time", "NewTicker") {
				broken = append(broken, fmt.Sprintf("%s: %s is passive, and starts nothing", tr.fset.Position(n.Pos()), pkg))
			}
			return true
		})
	}
	return broken
}

// checkCallbacks finds how a package could call what it does not import: a field that keeps a function, or an interface of its own.
// The two readings of the clock are the exception. A function that is an argument does not outlive its call.
func checkCallbacks(tr *tree, pkg string) (broken []string) {
	types := map[string]ast.Expr{}
	var fields []*ast.Field
	for _, f := range tr.files {
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.TypeSpec:
				types[n.Name.Name] = n.Type
			case *ast.StructType:
				fields = append(fields, n.Fields.List...)
			}
			return f.pkg == pkg && !f.test
		})
	}
	for _, field := range fields {
		ast.Inspect(field.Type, func(n ast.Node) bool {
			if name, ok := n.(*ast.Ident); ok {
				n = types[name.Name]
			}
			switch n.(type) {
			case *ast.FuncType, *ast.InterfaceType:
				if len(field.Names) != 1 || !slices.Contains([]string{"Now", "Cutoff", "Latest"}, field.Names[0].Name) {
					broken = append(broken, fmt.Sprintf("%s: %s calls nothing above it", tr.fset.Position(field.Pos()), pkg))
				}
			}
			return true
		})
	}
	return broken
}

func TestStorageKeepsNoCallback(t *testing.T) {
	report(t, checkCallbacks(project(t), "storage"))
	for text, want := range map[string]int{
		"type V struct{ done func() }":                                     1,
		"type O interface{ Stop() }\ntype V struct{ o atomic.Pointer[O] }": 1,
		"type V struct{ Now func() int }\nfunc each(f func()) {}":          0,
	} {
		if got := checkCallbacks(broken(t, map[string]string{"storage/a.go": "package p\n" + text}), "storage"); len(got) != want {
			t.Errorf("%s: %q", text, got)
		}
	}
}

// TestStorageIsPassive: the writers above it decide when something happens.
func TestStorageIsPassive(t *testing.T) { report(t, checkPassive(project(t), "storage")) }

func TestPassiveFindsWhatIsBroken(t *testing.T) {
	for text, want := range map[string]int{
		"func f() { go f() }":                             1,
		"import \"time\"\n\nvar f = time.AfterFunc":       1,
		"import \"time\"\n\nvar f = time.NewTimer":        0,
		"func f(g interface{ Go(func()) }) { g.Go(nil) }": 1,
	} {
		tr := broken(t, map[string]string{"storage/index/a.go": "package p\n\n" + text + "\n", "replica/a.go": "package p\n\nfunc f() { go f() }\n"})
		if got := checkPassive(tr, "storage"); len(got) != want {
			t.Errorf("%s: %q", text, got)
		}
	}
}
