package arch

import (
	"fmt"
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

var (
	// bodyReaders are the methods of fasthttp and net/http that read a request's body of any size.
	bodyReaders = strings.Fields(`PostArgs PostBody FormValue PostFormValue FormFile MultipartForm MultipartFormWithLimit ParseForm ParseMultipartForm
		RequestBodyStream BodyStream BodyWriteTo BodyGunzip BodyInflate BodyUnbrotli BodyUnzstd BodyUncompressed SwapBody ContinueReadBody
		BodyGunzipWithLimit BodyInflateWithLimit BodyUnbrotliWithLimit BodyUnzstdWithLimit BodyUncompressedWithLimit`)
	// requestWriters read the body, too, if their receiver is a request.
	requestWriters = []string{"String", "Write", "WriteTo"}
	// collectors keep in memory what they read.
	collectors = []string{"ReadAll", "ReadFrom", "NewDecoder"}
)

// checkBodies finds code that reads the body of a request without a bound.
func checkBodies(tr *tree) (broken []string) {
	exempt := []string{"internal/http/", "internal/test/", "tools/", "filer/internal/fakecluster/"}
	for _, f := range tr.files {
		if f.test || slices.ContainsFunc(exempt, func(dir string) bool { return strings.HasPrefix(f.path, dir) }) {
			continue
		}
		if slices.Contains(f.imports(), "github.com/valyala/fasthttp/fasthttpadaptor") {
			broken = append(broken, f.path+": fasthttpadaptor reads a body of any size; use httpx.Std")
		}
		for _, declaration := range f.syntax.Decls {
			streams := streamVariables{}
			for n := range ast.Preorder(declaration) {
				if streams.note(n); streams.readsAll(n) {
					broken = append(broken, fmt.Sprintf("%s: reads a body of any size; use httpx.ReadBody, httpx.ReadForm with httpx.Form, "+
						"unpack.Gob or io.LimitReader", tr.fset.Position(n.Pos())))
				}
			}
		}
	}
	return broken
}

// streamVariables are the variables of one function that hold a whole body as a stream.
type streamVariables map[string]bool

func (s streamVariables) note(n ast.Node) {
	if a, ok := n.(*ast.AssignStmt); ok && len(a.Lhs) == len(a.Rhs) {
		for i, value := range a.Rhs {
			if s.isStream(value) {
				s[types.ExprString(a.Lhs[i])] = true
			}
		}
	}
}

func (s streamVariables) isStream(e ast.Expr) bool {
	call, ok := e.(*ast.CallExpr)
	if !ok {
		return s[types.ExprString(e)]
	}
	// The methods body and stream of the filer and the gateway wrap httpx.Stream.
	name := types.ExprString(call.Fun)
	return name == "httpx.Stream" || strings.HasSuffix(name, ".body") || strings.HasSuffix(name, ".stream") ||
		strings.Contains(name, ".NewReader") && slices.ContainsFunc(call.Args, s.isStream)
}

func (s streamVariables) readsAll(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		return slices.Contains(bodyReaders, n.Sel.Name) && !strings.HasSuffix(types.ExprString(n.X), ".Response")
	case *ast.CallExpr:
		if method, ok := n.Fun.(*ast.SelectorExpr); ok {
			name, receiver := method.Sel.Name, types.ExprString(method.X)
			return name == "Body" && len(n.Args) == 0 && !strings.HasSuffix(receiver, ".Response") ||
				slices.Contains(requestWriters, name) && strings.HasSuffix(receiver, ".Request") ||
				slices.Contains(collectors, name) && slices.ContainsFunc(n.Args, s.isStream)
		}
	}
	return false
}

func TestBodiesHaveBounds(t *testing.T) { report(t, checkBodies(project(t))) }

func TestUnboundedBodiesAreFound(t *testing.T) {
	for code, want := range map[string]int{
		`ctx.PostArgs().Peek("a")`:                          1,
		`read := ctx.PostBody`:                              1,
		`r := &ctx.Request; r.Body()`:                       1,
		`log(ctx.Request.String())`:                         1,
		`io.ReadAll(httpx.Stream(ctx))`:                     1,
		`b := bufio.NewReader(r.body()); gob.NewDecoder(b)`: 1,
		`io.ReadAll(io.LimitReader(r.body(), 9))`:           0,
		`httpx.Form(ctx); ctx.Response.Body()`:              0,
	} {
		source := "package p\nfunc f() { " + code + " }\n"
		if got := checkBodies(broken(t, map[string]string{"master/p.go": source, "internal/http/p/p.go": source})); len(got) != want {
			t.Errorf("%s: got %q, want %d findings", code, got, want)
		}
	}
}
