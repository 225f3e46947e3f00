package sweep

import (
	"cmp"
	"go/ast"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strings"
)

// A place is where a request has a parameter.
type place string

const (
	inQuery  place = "query" // or in a form
	inHeader place = "header"
	inPath   place = "path"
	inJSON   place = "JSON" // or in gob. The name is a path, such as volumes/[]/id
	inXML    place = "XML"
	inPart   place = "multipart form"
)

// A param is something that a handler reads from a request.
type param struct {
	place  place
	name   string
	quoted bool // a string in JSON
}

var (
	getters = regexp.MustCompile(`^(Peek|Get|Has|Lookup)`)
	holders = map[string]place{"fasthttp.Args": inQuery, "url.Values": inQuery, "request.Query": inQuery,
		"fasthttp.RequestHeader": inHeader, "request.Head": inHeader}
	decoders = regexp.MustCompile(`json\.Unmarshal$|\.Decode$|Gob$|read(JSON|Command)$|^(read|open)Body\[`)
	isName   = regexp.MustCompile(`^-?[A-Za-z]([-.\w]*\w)?$`).MatchString
)

func typeName(t types.Type) string {
	return strings.TrimPrefix(types.TypeString(t, (*types.Package).Name), "*")
}

// namesIn calls found for each part of a node that gives the name of a parameter.
func (s *source) namesIn(n ast.Node, found func(ast.Node, place)) {
	switch n := n.(type) {
	case *ast.IndexExpr:
		if typeName(s.TypeOf(n.X)) == "url.Values" {
			found(n.Index, inQuery)
		}
	case *ast.RangeStmt: // over a list of names
		for _, variable := range []ast.Expr{n.Key, n.Value} {
			if id, ok := variable.(*ast.Ident); ok && s.names[s.Defs[id]] != "" {
				for _, element := range s.reach(nil, n.X) {
					if s.text(element) != "" {
						found(element, s.names[s.Defs[id]])
					}
				}
			}
		}
	case *ast.CompositeLit:
		if typeName(s.TypeOf(n)) == "console.field" {
			found(fieldOf(n, "Name"), inQuery)
		}
	case *ast.CallExpr:
		s.namesInCall(n, found)
	}
}

func (s *source) namesInCall(call *ast.CallExpr, found func(ast.Node, place)) {
	signature, ok := s.TypeOf(call.Fun).(*types.Signature)
	if !ok || len(call.Args) == 0 {
		return
	}
	if method, ok := call.Fun.(*ast.SelectorExpr); ok && getters.MatchString(method.Sel.Name) {
		if f, ok := s.Uses[method.Sel].(*types.Func); ok && f.Signature().Recv() != nil {
			if at := holders[typeName(f.Signature().Recv().Type())]; at != "" {
				found(call.Args[0], at)
			}
		}
	}
	for i := range min(signature.Params().Len(), len(call.Args)) {
		if at := s.names[signature.Params().At(i).Origin()]; at != "" {
			found(call.Args[i], at)
		}
		// The callee gets a getter, and calls it with the names.
		getter, isLiteral := s.TypeOf(call.Args[i]).(*types.Signature)
		taken, isFunction := signature.Params().At(i).Type().Underlying().(*types.Signature)
		if isLiteral && isFunction && getter.Params().Len() == 1 && s.names[getter.Params().At(0)] != "" {
			s.names[taken.Params().At(0)] = s.names[getter.Params().At(0)]
		}
	}
}

// findNames follows names back through wrappers such as param(ctx, name), however deep they are.
func (s *source) findNames() {
	for before := -1; before < len(s.names); {
		before = len(s.names)
		for n := range s.nodes("") {
			s.namesIn(n, func(name ast.Node, at place) {
				if call, ok := name.(*ast.CallExpr); ok && s.Types[call.Fun].IsType() {
					name = call.Args[0]
				}
				if id, ok := name.(*ast.Ident); ok && s.text(id) == "" {
					s.names[s.Uses[id]] = at
				}
			})
		}
	}
}

// fieldOf returns the value of a field in the literal of a struct, or nil.
func fieldOf(n ast.Node, name string) ast.Node {
	if literal, ok := n.(*ast.CompositeLit); ok {
		for _, element := range literal.Elts {
			if pair, ok := element.(*ast.KeyValueExpr); ok && types.ExprString(pair.Key) == name {
				return pair.Value
			}
		}
	}
	return nil
}

// readParams adds the parameters that some code reads to a route.
func (s *source) readParams(r *route, code []ast.Node) {
	// The other doors decode only stored JSON.
	takesMessage := !r.stores && slices.Contains([]door{master, volume, filer, mcAdmin}, r.door)
	for _, n := range code {
		s.namesIn(n, func(name ast.Node, at place) {
			if isName(s.text(name)) {
				r.add(param{place: at, name: s.text(name)})
			}
		})
		call, ok := n.(*ast.CallExpr)
		if !ok || !takesMessage || r.message != "" || !decoders.MatchString(types.ExprString(call.Fun)) {
			continue
		}
		into := s.TypeOf(call.Args[len(call.Args)-1])
		if generic, ok := call.Fun.(*ast.IndexExpr); ok {
			into, r.sealed = s.TypeOf(generic.Index), types.ExprString(generic.X) == "openBody"
		}
		if fields := jsonFields(into, ""); len(fields) > 0 && fields[0].name != "" {
			r.message = typeName(into)
			r.add(fields...)
		}
	}
}

// jsonFields returns the single values within a type.
func jsonFields(t types.Type, path string) (all []param) {
	leaf := []param{{inJSON, strings.TrimPrefix(path, "/"), true}}
	if name := typeName(t); name == "time.Time" || typeName(t.Underlying()) == "[]byte" || strings.Count(path, "/") > 6 {
		return leaf
	}
	switch t := t.Underlying().(type) {
	case *types.Basic:
		leaf[0].quoted = t.Info()&types.IsString != 0
		return leaf
	case *types.Pointer:
		return jsonFields(t.Elem(), path)
	case *types.Slice:
		return jsonFields(t.Elem(), path+"/[]")
	case *types.Map:
		return jsonFields(t.Elem(), path+"/1")
	case *types.Struct:
		for i := range t.NumFields() {
			name, _, _ := strings.Cut(reflect.StructTag(t.Tag(i)).Get("json"), ",")
			if f := t.Field(i); f.Embedded() && name == "" {
				all = append(all, jsonFields(f.Type(), path)...)
			} else if f.Exported() && name != "-" {
				all = append(all, jsonFields(f.Type(), path+"/"+cmp.Or(name, f.Name()))...)
			}
		}
	}
	return all
}

// constants returns the values of a package's constants whose names or types match a pattern.
func (s *source) constants(dir, pattern string) (values []string) {
	scope, matches := s.packages["weed/"+dir].Scope(), regexp.MustCompile(pattern).MatchString
	for _, name := range scope.Names() {
		if c, ok := scope.Lookup(name).(*types.Const); ok && (matches(name) || matches(typeName(c.Type()))) {
			values = append(values, strings.Trim(c.Val().ExactString(), `"`))
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}
