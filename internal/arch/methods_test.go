package arch

import (
	"fmt"
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// maxMethods is the size at which a type of a server has more than one job.
const maxMethods = 45

func checkMethods(tr *tree) (broken []string) {
	counts := map[string]int{}
	for _, f := range tr.files {
		if f.test || !matchesAny([]string{"filer/...", "master/...", "volume/..."}, f.pkg) || matchesAny([]string{"filer/store/...", "master/state"}, f.pkg) {
			continue
		}
		for _, decl := range f.syntax.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Recv == nil {
				continue
			}
			name := f.pkg + "." + strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*")
			if counts[name]++; counts[name] == maxMethods+1 {
				broken = append(broken, fmt.Sprintf("%s has more than %d methods: split it", name, maxMethods))
			}
		}
	}
	return broken
}

func TestMethods(t *testing.T) {
	report(t, checkMethods(project(t)))
	source := "package p\n"
	for i := range maxMethods + 1 {
		source += fmt.Sprintf("func (*T) m%d() {}\n", i)
	}
	if got := checkMethods(broken(t, map[string]string{"volume/a.go": source})); len(got) != 1 {
		t.Errorf("a large type: %q", got)
	}
}
