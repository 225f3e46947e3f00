package arch

import (
	"fmt"
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// maxMethods is the size at which a type has more than one job.
const maxMethods = 45

// largeTypes are the exceptions, each with a size that it must not outgrow.
var largeTypes = map[string]int{
	"client.Client":               122, // released: new calls go on smaller types
	"topology.Tree":               89,  // released, and its operations share one lock and one set of indexes
	"filer/store/cassandra.Store": 105, // frozen
	// Each of these is one state machine, whose invariants span all its fields. Simulators and tables of faults test them as a whole.
	"replication.Group": 85,
	"replica.Volume":    63,
	"storage.Volume":    84,
	"tools/bench.bench": 102, // no part of the product: each method is a measurement or starts a server
}

func checkMethods(tr *tree) (broken []string) {
	counts := map[string]int{}
	for _, f := range tr.files {
		if f.test {
			continue
		}
		for _, decl := range f.syntax.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Recv == nil {
				continue
			}
			name, _, _ := strings.Cut(f.pkg+"."+strings.TrimPrefix(types.ExprString(fn.Recv.List[0].Type), "*"), "[")
			limit := max(maxMethods, largeTypes[name])
			if counts[name]++; counts[name] == limit+1 {
				broken = append(broken, fmt.Sprintf("%s has more than %d methods: split it", name, limit))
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
	if got := checkMethods(broken(t, map[string]string{"shell/a.go": source})); len(got) != 1 {
		t.Errorf("a large type: %q", got)
	}
}
