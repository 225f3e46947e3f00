package arch

import (
	"fmt"
	"go/ast"
	"slices"
	"testing"
)

// checkAssertions finds code that asks a store for an optional interface itself, and so would miss it behind a wrapper.
func checkAssertions(tr *tree) (broken []string) {
	exempt := []string{"internal/meta/capability", "filer/store/storetest", "internal/ops/migrate/migratetest"}
	for _, f := range tr.files {
		if f.test || slices.Contains(exempt, f.pkg) {
			continue
		}
		ast.Inspect(f.syntax, func(n ast.Node) bool {
			if assertion, ok := n.(*ast.TypeAssertExpr); ok {
				if to, ok := assertion.Type.(*ast.SelectorExpr); ok && slices.Contains([]string{"store", "filerstore", "fence", "raw", "format"}, fmt.Sprint(to.X)) {
					broken = append(broken, fmt.Sprintf("%s: asks for %s.%s; use package capability", tr.fset.Position(n.Pos()), to.X, to.Sel))
				}
			}
			return true
		})
	}
	return broken
}

func TestCapabilitiesAreDerivedInOnePlace(t *testing.T) { report(t, checkAssertions(project(t))) }
