package sweep

import (
	"go/ast"
	"go/token"
	"go/types"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"weed/internal/cluster/live"
)

// A door is a protocol at a port.
type door string

const (
	master  door = "master"
	volume  door = "volume"
	filer   door = "filer"
	gateway door = "s3"
	iam     door = "iam"
	sts     door = "sts"
	mcAdmin door = "mc"
	console door = "console"
	website door = "website"
)

// A route is a path, with the parameters that choose its handler.
type route struct {
	door    door
	path    string             // a word in braces is a parameter
	fixed   map[param]string   // what chooses the handler
	choices map[param][]string // the values by which the handler branches
	params  []param
	message string // the type of a body in JSON or gob
	sealed  bool   // the body is encrypted, as by mc admin
	stores  bool   // the body is content
	decides bool   // a GET may change the store, too

	// isLaterOrder says that the route differs from an earlier route only in its body.
	isLaterOrder bool
}

var braces = regexp.MustCompile(`\{(\w+)\}`)

func (r *route) add(params ...param) {
	for _, p := range params {
		if !slices.Contains(r.params, p) {
			r.params = append(r.params, p)
		}
	}
}

// with returns a copy of a route, with one more fixed parameter.
func (r *route) with(p param, value string) *route {
	c := *r
	c.params, c.fixed = slices.Clone(r.params), map[param]string{}
	maps.Copy(c.fixed, r.fixed)
	c.fixed[p] = value
	c.add(p)
	return &c
}

func (r *route) String() string {
	text := string(r.door) + " " + r.path
	for _, p := range r.params {
		if value, ok := r.fixed[p]; ok {
			text += " " + p.name + "=" + value
		}
	}
	return text
}

func query(name string) param  { return param{place: inQuery, name: name} }
func header(name string) param { return param{place: inHeader, name: name} }

// A finder collects the routes of all routers.
type finder struct {
	*source
	t      *testing.T
	ends   map[ast.Node]bool // where the code of a route ends, such as a router's table
	routes []*route
}

func findRoutes(t *testing.T) []*route {
	f := &finder{source: loadSource(t), t: t, ends: map[ast.Node]bool{}}
	// The headers that all routes read in the same way are tried at the paths of ofNames.
	shared := []ast.Node{f.declaration(t, "filer/internal/httpapi", "Server.fail")}
	for n := range f.nodes("internal/http/httpx") {
		if _, ok := n.(*ast.FuncDecl); ok {
			shared = append(shared, n)
		}
	}
	for _, n := range shared {
		f.ends[n] = true
	}
	f.ofTables(master, "master/internal/httpapi", "", "ownRoutes", "leaderRoutes")
	f.ofTables(volume, "volume/internal/adminapi", "", "Pages")
	f.ofTables(filer, "filer/internal/httpapi", "", "pages")
	f.ofTables(gateway, "s3", "", "pages")
	f.ofTables(gateway, "s3", "/minio/health/", "minioPages")
	f.ofTables(mcAdmin, "s3/internal/mcadmin", "/minio/admin/", "routes")
	f.ofConsole()
	f.ofAccounts(iam, "iamActions")
	f.ofAccounts(sts, "stsActions")
	f.ofS3()
	for _, n := range shared {
		delete(f.ends, n)
	}
	f.ofNames()
	for _, d := range []door{master, volume, filer, gateway} {
		f.ofComparisons(d)
	}
	return f.routes
}

// table returns the entries of the first map in a declaration.
func (f *finder) table(dir, name string) map[string]ast.Node {
	for n := range ast.Preorder(f.declaration(f.t, dir, name)) {
		literal, ok := n.(*ast.CompositeLit)
		if !ok || !strings.HasPrefix(typeName(f.TypeOf(literal)), "map[string]") {
			continue
		}
		entries := map[string]ast.Node{}
		for _, element := range literal.Elts {
			pair := element.(*ast.KeyValueExpr)
			entries[f.text(pair.Key)] = pair.Value
		}
		if len(entries) > 0 && entries[""] == nil {
			f.ends[literal] = true
			return entries
		}
	}
	f.t.Fatalf("%s of %s is no table with constant keys: tell the sweep how to read it", name, dir)
	return nil
}

// add keeps a route with the parameters that its handlers read. A route that takes an order counts once for each order.
func (f *finder) add(r *route, handlers ...ast.Node) {
	for _, word := range braces.FindAllStringSubmatch(r.path, -1) {
		r.add(param{place: inPath, name: word[1]})
	}
	code := f.reach(f.ends, handlers...)
	f.readParams(r, code)
	r.choices = map[param][]string{}
	for _, p := range r.params {
		if p.place == inQuery && (r.stores || !isOrder(p)) && !namesPath(p.word()) && !namesAddress(p.word()) {
			r.choices[p] = f.orders(r, p, code)
		}
	}
	for _, p := range r.params {
		if _, isFixed := r.fixed[p]; isFixed || r.stores || !isOrder(p) {
			continue
		}
		if orders := f.orders(r, p, code); len(orders) > 0 {
			for i, order := range orders {
				r.isLaterOrder = i > 0 && p.place == inJSON
				f.routes = append(f.routes, r.with(p, order))
			}
			return
		}
	}
	f.routes = append(f.routes, r)
}

func isOrder(p param) bool { return slices.Contains([]string{"do", "op", "Op", "step"}, p.name) }

// orderConstants say where the orders of a message are: a package, and a pattern for its constants.
var orderConstants = map[string][2]string{
	"wire.TargetOrder": {"internal/wire", "^Target"}, "wire.SiteOrder": {"internal/wire", "^Site"},
	"wire.DiskCommand": {"internal/wire", "^Disk"}, "wire.ErasureOrder": {"internal/wire", `\.ErasureStep$`},
	"wire.ColumnCommand": {"internal/wire", `\.ColumnStep$`},
	"raw.Request":        {"internal/meta/kv/raw", `\.Op$`}, "objects.ImportCall": {"filer/objects", `\.ImportOp$`},
}

// orders returns the values of a parameter by which some code branches.
func (f *finder) orders(r *route, p param, code []ast.Node) (all []string) {
	if p.place == inJSON {
		at, ok := orderConstants[r.message]
		if !ok {
			f.t.Fatalf("add %s to orderConstants", r.message)
		}
		return f.constants(at[0], at[1])
	}
	reads := func(e ast.Expr) bool {
		call, isCall := e.(*ast.CallExpr)
		variable, isVariable := e.(*ast.Ident)
		return isCall && len(call.Args) > 0 && f.text(call.Args[len(call.Args)-1]) == p.name || isVariable && variable.Name == p.name
	}
	for _, n := range code {
		var cases []ast.Expr
		switch n := n.(type) {
		case *ast.SwitchStmt:
			for _, clause := range n.Body.List {
				if reads(n.Tag) {
					cases = append(cases, clause.(*ast.CaseClause).List...)
				}
			}
		case *ast.BinaryExpr:
			if reads(n.X) {
				cases = append(cases, n.Y)
			}
		case *ast.IndexExpr:
			if table, ok := n.X.(*ast.CompositeLit); ok && reads(n.Index) {
				for _, element := range table.Elts {
					cases = append(cases, element.(*ast.KeyValueExpr).Key)
				}
			}
		}
		for _, c := range cases {
			if order := f.text(c); isName(order) && !slices.Contains(all, order) {
				all = append(all, order)
			}
		}
	}
	return all
}

// ofTables reads tables whose keys are paths, with or without a method before them.
func (f *finder) ofTables(d door, dir, prefix string, tables ...string) {
	handlers := map[string][]ast.Node{}
	for _, name := range tables {
		table := f.table(dir, name)
		for _, key := range sortedKeys(table) {
			path := prefix + key[strings.Index(key, " ")+1:]
			handlers[path] = append(handlers[path], table[key])
		}
	}
	for _, path := range sortedKeys(handlers) {
		stores := slices.Contains([]string{"/submit", "/ui/data", "/ui/content"}, path)
		f.add(&route{door: d, path: path, stores: stores, decides: fieldOf(handlers[path][0], "decides") != nil}, handlers[path]...)
	}
}

// ofConsole adds the pages, the actions, and the forms of buckets and objects.
func (f *finder) ofConsole() {
	actions := f.table("console", "actions")
	for _, name := range sortedKeys(actions) {
		f.add((&route{door: console, path: "/ui/actions"}).with(query("do"), name), actions[name])
	}
	pages := map[string]string{"console.section[*console.place]": "/ui/settings", "console.section[*console.object]": "/ui/object"}
	for n := range f.nodes("console") {
		if name := f.text(fieldOf(n, "name")); name != "" && fieldOf(n, "save") != nil {
			r := &route{door: console, path: pages[typeName(f.TypeOf(n.(ast.Expr)))], params: []param{query("bucket"), query("key")}}
			f.add(r.with(query("do"), name), n)
			f.ends[n] = true
		}
	}
	f.ofTables(console, "console", "", "routes")
}

func (f *finder) ofAccounts(d door, name string) {
	actions := f.table("s3/internal/iam", name)
	for _, action := range sortedKeys(actions) {
		r := &route{door: d, path: "/"}
		// The handlers put these names together.
		for _, name := range []string{"UserName", "GroupName", "PolicyName", "Tags.member.1.Key", "Tags.member.1.Value", "TagKeys.member.1"} {
			if strings.Contains(action, name[:3]) {
				r.add(query(name))
			}
		}
		f.add(r.with(query("Action"), action), actions[action])
	}
}

func (f *finder) ofS3() {
	handlers := map[string]ast.Node{}
	for n := range f.nodes("s3") {
		if pair, ok := n.(*ast.KeyValueExpr); ok && typeName(f.TypeOf(pair.Value)) == "call.Operation" {
			handlers[f.text(pair.Key)] = pair.Value
		}
	}
	// The router is the same for all operations, so one route has its parameters.
	f.add(&route{door: gateway, path: "/"}, f.declaration(f.t, "s3", "Server.handle"), handlers["ListBuckets"])
	add := func(r *route, operations ...string) {
		var code []ast.Node
		for _, op := range operations {
			code = append(code, handlers[op])
		}
		f.add(r, code...)
	}
	paths := map[string]string{"service": "/", "bucket": "/{bucket}", "object": "/{bucket}/{key}"}
	subresources := f.table("s3/request", "subresources")
	maps.Copy(subresources, f.table("s3/request", "ownSubresources"))
	for _, name := range sortedKeys(subresources) {
		operations := map[string][]string{}
		for _, row := range subresources[name].(*ast.CompositeLit).Elts {
			cells := row.(*ast.CompositeLit).Elts
			path := paths[types.ExprString(cells[2])]
			operations[path] = append(operations[path], f.text(cells[0]))
		}
		for _, path := range sortedKeys(operations) {
			add((&route{door: gateway, path: path, params: elementsOf(documents[name])}).with(query(name), ""), operations[path]...)
		}
	}
	bucket, object := &route{door: gateway, path: paths["bucket"]}, &route{door: gateway, path: paths["object"], stores: true}
	upload := object.with(query("uploadId"), "{upload}")
	part, source := upload.with(query("partNumber"), "1"), header("x-amz-copy-source")
	upload.add(elementsOf(documents["uploadId"])...)
	add(upload, "ListParts", "CompleteMultipartUpload", "AbortMultipartUpload")
	add(part.with(source, "photos/object"), "UploadPartCopy")
	add(part, "UploadPart")
	add(object.with(source, "site/index.html"), "CopyObject")
	add(object, "GetObject", "PutObject", "DeleteObject")
	add(bucket.with(query("list-type"), "2"), "ListObjectsV2")
	add(bucket, "ListObjects", "HeadBucket", "CreateBucket", "DeleteBucket")
	f.ofForms(handlers["PostObject"])
	add((&route{door: gateway, path: "/v20180820/tags/{arn}"}).with(header("x-amz-account-id"), "1"), "ListTagsForResource", "TagResource", "UntagResource")
}

// formPath is a bucket to which everybody may write.
const formPath = "/inbox"

// ofForms adds the upload by a form. The gateway reads its fields as it reads headers.
func (f *finder) ofForms(handler ast.Node) {
	var read route
	f.readParams(&read, f.reach(f.ends, handler, f.declaration(f.t, "s3", "exchange.admitForm")))
	r := &route{door: gateway, path: formPath}
	for _, p := range read.params {
		r.add(param{place: inPart, name: p.name})
	}
	f.add(r)
}

// ofNames adds the paths that users choose, which get all that a router does besides its table.
func (f *finder) ofNames() {
	in := func(dir, name string) ast.Node { return f.declaration(f.t, dir, name) }
	f.add(&route{door: master, path: "/{fid}"}, in("master/internal/httpapi", "Server.Route"), in("internal/http/httpx", "Server.handle"))
	f.add(&route{door: volume, path: "/{fid}", stores: true}, in("volume", "Server.handle"))
	f.add(&route{door: website, path: "/{index}"}, in("s3", "Server.handleWebsite"))
	tus := in("filer/internal/httpapi", "tusRoutes.serveTus")
	for _, path := range []string{"/.tus{path}", "/.tus/.uploads/{tus}"} {
		f.add((&route{door: filer, path: path, stores: true}).with(header("Tus-Resumable"), "1.0.0"), tus)
	}
	f.ends[tus] = true
	for _, path := range []string{"{path}", "{folder}/", "/buckets/{bucket}/", "/buckets/{bucket}/{key}"} {
		f.add(&route{door: filer, path: path, stores: true}, in("filer/internal/httpapi", "Server.Handle"))
	}
	for _, d := range []door{filer, gateway} {
		f.add((&route{door: d, path: live.Path}).with(header(live.Header), "1"), in("internal/http/httpx", "Server.serveTrace"))
	}
}

// ofComparisons adds the paths that are in no table, and with which a server's code compares something.
func (f *finder) ofComparisons(d door) {
	isPath := regexp.MustCompile(`^/\.?\w[-./\w]*$`).MatchString
	for n := range f.nodes(string(d)) {
		var operands []ast.Expr
		switch n := n.(type) {
		case *ast.BinaryExpr:
			if n.Op != token.ADD {
				operands = []ast.Expr{n.X, n.Y}
			}
		case *ast.CaseClause:
			operands = n.List
		case *ast.IndexExpr:
			operands = []ast.Expr{n.Index}
		case *ast.CallExpr:
			if name := types.ExprString(n.Fun); strings.HasSuffix(name, "Prefix") || strings.HasSuffix(name, "Equal") {
				operands = n.Args
			}
		}
		for _, operand := range operands {
			path := f.text(operand) // a filer knows some of the master's paths only to refuse them
			if isPath(path) && !slices.ContainsFunc(f.routes, func(r *route) bool { return r.path == path && (r.door == d || d == filer) }) {
				f.add(&route{door: d, path: path, stores: d == filer || d == gateway && strings.Count(path, "/") > 1}, n)
			}
		}
	}
}
