package console

import (
	"context"
	"net/http"
	"strings"

	"weed/internal/http/httpx"
	"weed/internal/ops/gateway"
)

// A place is a bucket, or an object in it, as one visitor sees it.
type place struct {
	*visit
	s3          *gateway.Client
	bucket, key string
	version     string // of the object; "" for the current version
}

// inBucketOf turns a handler for the bucket that the request names into a route.
func inBucketOf(serve func(*place) error) func(*visit) error {
	return func(v *visit) (err error) {
		p := &place{visit: v, bucket: v.param("bucket")}
		if v.Section = "Buckets"; p.bucket == "" {
			return badInput("The request names no bucket.")
		}
		v.Title, v.Path = p.bucket, []cell{{Text: "Buckets", Link: link("buckets")}}
		if p.s3, err = v.openGateway(); err != nil {
			return err
		}
		if !httpx.IsRead(v.http) { // else every page and thumbnail would be in the audit log
			httpx.Concerns(v.http, p.bucket+"/"+v.param("key"))
		}
		return serve(p)
	}
}

// atObject is inBucketOf for an object. Without a key the S3 requests would be about the bucket itself.
func atObject(serve func(*place) error) func(*visit) error {
	return inBucketOf(func(p *place) error {
		if p.key, p.version = p.param("key"), p.param("version"); p.key == "" {
			return badInput("The request names no object.")
		}
		return serve(p)
	})
}

// sub returns the request for a subresource of the place, such as "cors".
func (p *place) sub(name string) gateway.Request {
	return gateway.Request{Bucket: p.bucket, Key: p.key, Query: gateway.Sub(name)}
}

func (p *place) showTabs(current string) {
	p.Tab, p.Tabs = current, []cell{{Text: "Objects", Link: folderLink(p.bucket, "")}, {Text: "Settings", Link: link("settings", "bucket", p.bucket)}}
}

func accessCell(ctx context.Context, s3 *gateway.Client, bucket string) cell {
	switch public, err := s3.IsPublic(ctx, bucket); {
	case err != nil:
		return cell{Text: "unknown", Badge: true}
	case public:
		return cell{Text: "public", Class: warning, Badge: true}
	}
	return cell{Text: "private", Class: good, Badge: true}
}

func showBuckets(v *visit) error {
	v.Title, v.Section = "Buckets", "Buckets"
	s3, err := v.openGateway()
	if err != nil {
		return err
	}
	page, err := s3.Buckets(v.asking, "", v.param("after"))
	if err != nil {
		return err
	}
	heads := []string{"Name", "Access", "Features", "Created"}
	if v.Admin { // the sizes are counted with the cluster's secret, and cover objects that another user may not list
		heads = []string{"Name", "Access", "Features", "Objects", "Size", "Old versions", "Open uploads", "Created"}
	}
	var rows [][]cell
	filer := v.firstFiler(v.asking)
	for _, b := range page.List {
		row := []cell{{Text: b.Name, Link: folderLink(b.Name, ""), Icon: "bucket"}, {}, {}}
		if v.Admin {
			row = append(row, cell{}, cell{})
			if c, ok := v.sizes.of(filer, b.Name); ok {
				row[3], row[4] = c.qualify(number(c.Objects)), c.qualify(size(c.Bytes))
			}
			versions, uploads := v.sizes.unlistedOf(filer, b.Name)
			row = append(row, versions, uploads)
		}
		rows = append(rows, append(row, moment(b.CreationDate)))
	}
	v.tabulate("bucket", rows, heads...)
	if total := v.sizes.total(); v.Admin && total != "" {
		v.Table.Caption += ". The store has " + total + "."
	}
	// Each bucket costs requests, so only the visible rows get their access and features, and those columns can't be sorted.
	v.Table.Heads[1].Link, v.Table.Heads[2].Link, v.Table.Empty = "", "", "There are no buckets here."
	mirrors := mirrorsOf(v)
	_ = gateway.Each(v.asking, v.Table.Rows, func(ctx context.Context, row *[]cell) error { // after a timeout the rest stays empty
		(*row)[1], (*row)[2] = accessCell(ctx, s3, (*row)[0].Text), featuresCell(ctx, s3, (*row)[0].Text, mirrors[(*row)[0].Text])
		return nil
	})
	if page.Next != "" {
		v.Links = []cell{{Text: "More buckets", Link: link("buckets", "after", page.Next)}}
	}
	v.Live, v.Slow = v.Admin, true // for the sizes
	v.Quick = []panel{v.refill(panel{Name: "create", Button: "Create bucket",
		Fields: []field{{Name: "name", Label: "Name of a new bucket", Required: true}}})}
	return nil
}

func createBucket(v *visit) error {
	name := strings.TrimSpace(v.param("name"))
	if name == "" {
		return badInput("Give the bucket a name.")
	}
	s3, err := v.openGateway()
	if err != nil {
		return err
	}
	httpx.Concerns(v.http, name)
	if _, err := s3.Head(v.asking, name, ""); err == nil { // S3 lets the owner create a bucket twice, which would look like success
		return &refusal{http.StatusConflict, "The bucket " + name + " exists already."}
	}
	if _, err := s3.Do(v.asking, gateway.Request{Method: http.MethodPut, Bucket: name}); err != nil {
		return err
	}
	return v.done(folderLink(name, ""), notice{Text: "The bucket " + name + " was created."})
}
