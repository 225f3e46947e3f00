package object

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"weed/filer/objects"
	"weed/internal/meta/confirm"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/internal/write"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

func (h *Handlers) deleteObject(c *call.Request) error {
	if err := h.checkForce(c); err != nil {
		return err
	}
	marker, err := h.remove(c.Ctx, c, c.Key, arg.VersionID(c.Params), c.Get("if-match"))
	if err != nil {
		return err
	}
	if arg.VersionID(c.Params) != "" && c.In.Versioning != objects.Unversioned {
		c.Reply.Set("x-amz-version-id", arg.VersionID(c.Params))
	}
	if marker != nil {
		c.ShowMarker(marker)
	}
	return c.Reply.Status(http.StatusNoContent)
}

// checkForce refuses MinIO's forced deletion, which also removes all versions, and all keys below the key. Many programs set the header
// for a single object. So the request passes if a plain deletion has the same result.
func (h *Handlers) checkForce(c *call.Request) error {
	if force, _ := strconv.ParseBool(c.Get("x-minio-force-delete")); !force {
		return nil
	}
	below := strings.TrimSuffix(c.Key, "/") + "/"
	// The outcome shows whether keys exist below the key, so a client that may not list them is always refused.
	if c.In.Versioning == objects.Unversioned && c.Rights.PermitPlan(below) == nil {
		page, err := h.Buckets.List(c.Ctx, c.Bucket, objects.ListOptions{Prefix: below, From: c.Key + "\x00", Limit: 1, Brief: true})
		if err != nil || len(page.Objects) == 0 {
			return err
		}
	}
	return s3err.NotImplemented.Because("the header x-minio-force-delete is not supported here: a deletion removes one object or one version. " +
		"mc rm --recursive --force --versions removes all of them below a prefix")
}

// remove deletes an object or a version. It returns the delete marker that it has added or removed, or nil.
func (h *Handlers) remove(ctx context.Context, c *call.Request, key, versionID, etags string) (marker *objects.Object, err error) {
	done, err := h.Buckets.Versions().Delete(ctx, c.Bucket, key, objects.DeleteOptions{VersionID: versionID, Check: ifMatch(c, etags, versionID),
		Overrides: bypass(c, key), Owner: c.Who.Account,
		MarkMissing: etags == ""}) // of several conditional deletions only one adds a marker
	if done.Found != nil && done.Found.DeleteMarker {
		return done.Found, err
	}
	return done.Marker, err
}

// ifMatch returns the condition of a deletion. A missing object passes it, so that a deletion can be repeated.
func ifMatch(c *call.Request, list, versionID string) func(now *objects.Object) error {
	if list == "" {
		return nil
	}
	return func(now *objects.Object) error {
		if now == nil {
			return nil
		}
		return write.Compare(c, list, versionID, now)
	}
}

// deletesAtOnce is how many objects of one DeleteObjects are deleted together: they share syncs of the store.
const deletesAtOnce = 32

func (h *Handlers) deleteObjects(c *call.Request) error {
	list, err := call.Parse(c, xmlbody.ReadDelete)
	if err != nil {
		return err
	}
	for i := range list.Objects {
		list.Objects[i].Key = c.In.KeyFor(list.Objects[i].Key)
	}
	c.Who = c.Who.ForMany()
	mayDelete := func(o xmlbody.Doomed) bool { return c.Rights.PermitDeletion(o.Key, o.VersionID, o.ETag, nil) == nil }
	if c.Who.Name == access.Anonymous && !slices.ContainsFunc(list.Objects, mayDelete) {
		return s3err.AccessDenied
	}
	outcomes := make([]xmlbody.Deleted, len(list.Objects))
	slots := make(chan struct{}, deletesAtOnce)
	var group sync.WaitGroup
	for i, doomed := range list.Objects {
		slots <- struct{}{}
		group.Go(func() {
			marker, err := h.deleteOne(c, &doomed)
			if outcomes[i] = (xmlbody.Deleted{Key: doomed.Key, VersionID: doomed.VersionID, Err: reply.S3Error(err)}); marker != nil {
				outcomes[i].Marker = marker.Version()
			}
			<-slots
		})
	}
	group.Wait()
	c.Reply.Deleted = outcomes
	return c.Reply.XML(xmlbody.AppendDeleted(nil, outcomes, list.Quiet))
}

func (h *Handlers) deleteOne(c *call.Request, doomed *xmlbody.Doomed) (marker *objects.Object, err error) {
	if err := c.Rights.PermitDeletion(doomed.Key, doomed.VersionID, doomed.ETag, nil); err != nil {
		return nil, err
	}
	if err := request.CheckKey(doomed.Key); err != nil {
		return nil, err
	}
	// Each key has its own outcome. The commit for another key may reach a new primary, and then says nothing about this key.
	ctx := confirm.Track(c.Ctx)
	if marker, err = h.remove(ctx, c, doomed.Key, doomed.VersionID, doomed.ETag); err != nil {
		return marker, err
	}
	return marker, confirm.Wait(ctx)
}
