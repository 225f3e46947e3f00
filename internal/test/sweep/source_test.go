package sweep

import (
	"bytes"
	"encoding/json"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"iter"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// handlerPackages matches the packages that route requests, or read their parameters.
var handlerPackages = regexp.MustCompile(`^weed/(console|volume|\w+/internal/\w+api|s3(/internal/.*|/request|/signature|/postform)?|` +
	`internal/http/(httpx|unserved)|internal/cluster/live|filer/internal/(rules|dump))$`)

// source is the code of handlerPackages, with its types. Only the code knows which parameters a handler reads, and the
// routers' tables are private. So the sweep reads both here.
type source struct {
	types.Info
	packages     map[string]*types.Package
	compiled     types.Importer
	files        map[string][]*ast.File    // by the path of the package within the module
	declarations map[types.Object]ast.Node // of functions and global variables
	names        map[types.Object]place    // the variables that hold the name of a parameter
}

func loadSource(t *testing.T) *source {
	out, err := exec.Command("go", "list", "-export", "-deps", "-json=ImportPath,Dir,GoFiles,Export",
		"weed/master", "weed/volume", "weed/filer", "weed/s3", "weed/console").Output()
	must(t, err)
	fset, exports := token.NewFileSet(), map[string]string{}
	s := &source{
		Info:     types.Info{Types: map[ast.Expr]types.TypeAndValue{}, Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}},
		packages: map[string]*types.Package{}, files: map[string][]*ast.File{}, declarations: map[types.Object]ast.Node{}, names: map[types.Object]place{},
		compiled: importer.ForCompiler(fset, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) }),
	}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); { // a package follows its imports
		var p struct {
			ImportPath, Dir, Export string
			GoFiles                 []string
		}
		must(t, list.Decode(&p))
		exports[p.ImportPath] = p.Export
		dir, isOwn := strings.CutPrefix(p.ImportPath, "weed/")
		if !isOwn {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			f, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, parser.SkipObjectResolution)
			must(t, err)
			files = append(files, f)
		}
		handles := handlerPackages.MatchString(p.ImportPath)
		s.packages[p.ImportPath], err = (&types.Config{Importer: s, IgnoreFuncBodies: !handles}).Check(p.ImportPath, fset, files, &s.Info)
		if must(t, err); handles {
			s.files[dir] = files
		}
	}
	s.findDeclarations()
	s.findNames()
	return s
}

// Import implements types.Importer.
func (s *source) Import(path string) (*types.Package, error) {
	if p := s.packages[path]; p != nil {
		return p, nil
	}
	return s.compiled.Import(path)
}

func (s *source) findDeclarations() {
	for n := range s.nodes("") {
		switch n := n.(type) {
		case *ast.FuncDecl:
			s.declarations[s.Defs[n.Name]] = n
		case *ast.ValueSpec:
			for i, value := range n.Values {
				s.declarations[s.Defs[n.Names[i]]] = value
			}
		}
	}
}

// nodes yields all syntax of the packages whose paths have a prefix.
func (s *source) nodes(prefix string) iter.Seq[ast.Node] {
	return func(yield func(ast.Node) bool) {
		for _, dir := range sortedKeys(s.files) {
			if !strings.HasPrefix(dir, prefix) {
				continue
			}
			for _, f := range s.files[dir] {
				for n := range ast.Preorder(f) {
					if !yield(n) {
						return
					}
				}
			}
		}
	}
}

// text returns the value of a string constant, also behind a conversion to bytes. It returns "" for any other node.
func (s *source) text(n ast.Node) string {
	e, _ := n.(ast.Expr)
	if call, ok := e.(*ast.CallExpr); ok && s.Types[call.Fun].IsType() {
		e = call.Args[0]
	}
	if v := s.Types[e].Value; v != nil && v.Kind() == constant.String {
		return constant.StringVal(v)
	}
	return ""
}

// declaration finds a function or a variable of a package, or a method such as Server.handle.
func (s *source) declaration(t *testing.T, dir, name string) ast.Node {
	p := s.packages["weed/"+dir]
	holder, method, isMethod := strings.Cut(name, ".")
	o := p.Scope().Lookup(holder)
	if isMethod && o != nil {
		o, _, _ = types.LookupFieldOrMethod(o.Type(), true, p, method)
	}
	if s.declarations[o] == nil {
		t.Fatalf("%s has no %s any more: tell the sweep where these routes are now", dir, name)
	}
	return s.declarations[o]
}

// reach returns the syntax of some roots, and of all functions and variables that they use, except for the nodes in without.
func (s *source) reach(without map[ast.Node]bool, roots ...ast.Node) (all []ast.Node) {
	seen := map[ast.Node]bool{nil: true}
	for ; len(roots) > 0; roots = roots[1:] {
		if seen[roots[0]] {
			continue
		}
		seen[roots[0]] = true
		ast.Inspect(roots[0], func(n ast.Node) bool {
			if n == nil || without[n] {
				return false
			}
			if id, ok := n.(*ast.Ident); ok {
				used := s.Uses[id]
				if f, ok := used.(*types.Func); ok {
					used = f.Origin()
				}
				roots = append(roots, s.declarations[used])
			}
			all = append(all, n)
			return true
		})
	}
	return all
}
