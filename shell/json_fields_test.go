package shell

import (
	"bytes"
	"cmp"
	"encoding/json"
	stdflag "flag"
	"go/ast"
	"go/constant"
	"go/importer"
	"go/parser"
	"go/token"
	gotypes "go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"weed/internal/test/releases"
)

var recordFields = stdflag.Bool("record", false, "record the fields of -json as those of the last release")

// TestReleasedJSONFieldsStay compares what -json can print with the list of the last release. Fields may only be added, so that list
// includes all earlier releases. The fields come from the types in the source, because no store shows all optional fields at once.
func TestReleasedJSONFieldsStay(t *testing.T) {
	const benchmark, trace = "weed/benchmark", "weed/internal/cluster/live"
	sources, fields := checkSources(t, "weed/shell", benchmark, trace), jsonFields{}
	shell := sources["weed/shell"]
	for _, spec := range catalogue() {
		command := shell.named(reflect.Indirect(reflect.ValueOf(spec.New())).Type().Name())
		run, _, _ := gotypes.LookupFieldOrMethod(command, true, shell.pkg, "Run")
		shell.findPrinted(run, map[gotypes.Object]bool{}, func(value ast.Expr) { fields.addValue(spec.Name+" $", value, shell.info) })
	}
	// These two commands are not part of the shell.
	fields.addType("benchmark $", sources[benchmark].named("jsonReport"))
	fields.addType("trace $", sources[trace].named("Record"))

	list := "../deploy/api/" + releases.Last + "-json.txt"
	if *recordFields {
		if err := os.WriteFile(list, []byte(strings.Join(slices.Sorted(maps.Keys(fields)), "\n")+"\n"), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	released, err := os.ReadFile(list)
	if err != nil {
		t.Fatal(err)
	}
	for field := range strings.SplitSeq(strings.TrimSpace(string(released)), "\n") {
		if !fields[field] {
			t.Errorf("-json has lost a released field, or has changed its type: %s", field)
		}
	}
}

// jsonFields is a set of lines such as "status $.problems[].what string".
type jsonFields map[string]bool

func (f jsonFields) addValue(path string, value ast.Expr, info *gotypes.Info) {
	literal, isLiteral := value.(*ast.CompositeLit)
	if _, isMap := info.TypeOf(value).(*gotypes.Map); !isLiteral || !isMap {
		f.addType(path, info.TypeOf(value))
		return
	}
	for _, element := range literal.Elts { // the keys of such a map are its fields
		pair := element.(*ast.KeyValueExpr)
		f.addValue(path+"."+constant.StringVal(info.Types[pair.Key].Value), pair.Value, info)
	}
}

// addType adds the fields of a type that is nested in the types of outer.
func (f jsonFields) addType(path string, of gotypes.Type, outer ...gotypes.Type) {
	if slices.Contains(outer, of) {
		f[path+" recursive"] = true
		return
	}
	outer = append(outer, of)
	for _, own := range [][2]string{{"MarshalJSON", "custom"}, {"MarshalText", "string"}} {
		if method, _, _ := gotypes.LookupFieldOrMethod(of, true, nil, own[0]); method != nil {
			f[path+" "+own[1]] = true
			return
		}
	}
	switch of := of.Underlying().(type) {
	case *gotypes.Pointer:
		f.addType(path, of.Elem(), outer...)
	case *gotypes.Map:
		f.addType(path+".*", of.Elem(), outer...)
	case interface{ Elem() gotypes.Type }: // a slice or an array
		f.addType(path+"[]", of.Elem(), outer...)
	case *gotypes.Struct:
		for i := range of.NumFields() {
			name, _, _ := strings.Cut(reflect.StructTag(of.Tag(i)).Get("json"), ",")
			if field := of.Field(i); field.Embedded() && name == "" {
				f.addType(path, field.Type(), outer...)
			} else if field.Exported() && name != "-" {
				f.addType(path+"."+cmp.Or(name, field.Name()), field.Type(), outer...)
			}
		}
	case *gotypes.Basic:
		if of.Info()&gotypes.IsNumeric != 0 {
			f[path+" number"] = true
		} else {
			f[path+" "+of.Name()] = true
		}
	default:
		f[path+" any"] = true
	}
}

// checkedSource is a package with the types of its expressions.
type checkedSource struct {
	pkg       *gotypes.Package
	info      *gotypes.Info
	functions map[gotypes.Object]*ast.FuncDecl
}

func (s *checkedSource) named(name string) gotypes.Type { return s.pkg.Scope().Lookup(name).Type() }

// findPrinted calls found for each value that a function, or a function that it uses, gives to output.print.
func (s *checkedSource) findPrinted(function gotypes.Object, seen map[gotypes.Object]bool, found func(value ast.Expr)) {
	if seen[function] || s.functions[function] == nil {
		return
	}
	seen[function] = true
	printer, _, _ := gotypes.LookupFieldOrMethod(s.named("output"), true, s.pkg, "print")
	for node := range ast.Preorder(s.functions[function]) {
		switch node := node.(type) {
		case *ast.Ident:
			s.findPrinted(s.info.Uses[node], seen, found)
		case *ast.CallExpr:
			if method, ok := node.Fun.(*ast.SelectorExpr); ok && s.info.Uses[method.Sel] == printer {
				found(node.Args[1])
			}
		}
	}
}

// checkSources reads packages from their source, and their imports from Go's build cache.
func checkSources(t *testing.T, paths ...string) map[string]*checkedSource {
	list := exec.Command("go", append([]string{"list", "-export", "-deps", "-json=ImportPath,Export,Dir,GoFiles"}, paths...)...)
	list.Env, list.Stderr = append(os.Environ(), "CGO_ENABLED=0"), os.Stderr // as the binary is built, so that nothing is compiled twice
	listed, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	positions, exports, sources := token.NewFileSet(), map[string]string{}, map[string]*checkedSource{}
	config := gotypes.Config{Importer: importer.ForCompiler(positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })}
	for decoder := json.NewDecoder(bytes.NewReader(listed)); decoder.More(); { // a package comes after its imports
		var p struct {
			ImportPath, Export, Dir string
			GoFiles                 []string
		}
		if err := decoder.Decode(&p); err != nil {
			t.Fatal(err)
		}
		if exports[p.ImportPath] = p.Export; !slices.Contains(paths, p.ImportPath) {
			continue
		}
		files := make([]*ast.File, len(p.GoFiles))
		for i, name := range p.GoFiles {
			if files[i], err = parser.ParseFile(positions, filepath.Join(p.Dir, name), nil, 0); err != nil {
				t.Fatal(err)
			}
		}
		s := &checkedSource{functions: map[gotypes.Object]*ast.FuncDecl{},
			info: &gotypes.Info{Types: map[ast.Expr]gotypes.TypeAndValue{}, Defs: map[*ast.Ident]gotypes.Object{}, Uses: map[*ast.Ident]gotypes.Object{}}}
		if s.pkg, err = config.Check(p.ImportPath, positions, files, s.info); err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			for _, declaration := range file.Decls {
				if function, ok := declaration.(*ast.FuncDecl); ok {
					s.functions[s.info.Defs[function.Name]] = function
				}
			}
		}
		sources[p.ImportPath] = s
	}
	return sources
}
