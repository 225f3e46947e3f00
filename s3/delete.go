package s3

import (
	"net/http"
	"slices"
	"sync"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

func (c *call) deleteObject() error {
	if err := c.checkVersion(c.Params.Get("versionId")); err != nil {
		return err
	}
	if _, err := c.server.buckets.Delete(c.ctx, c.Bucket, c.Key, ifMatch(c.Get("if-match"))); err != nil {
		return err
	}
	return c.nothing(http.StatusNoContent)
}

// ifMatch returns the condition of a deletion. What is gone is no failure of it: a repeated deletion meets nothing.
func ifMatch(list string) func(now *objects.Object) error {
	if list == "" {
		return nil
	}
	return func(now *objects.Object) error {
		if now != nil && !names(list, now.ETag) {
			return failed("If-Match")
		}
		return nil
	}
}

// deletesAtOnce is how many objects of one DeleteObjects are deleted together: they share syncs of the store.
const deletesAtOnce = 32

func (c *call) deleteObjects() error {
	list, err := parse(c, xmlbody.ReadDelete)
	if err != nil {
		return err
	}
	mayDelete := func(o xmlbody.Doomed) bool { return c.allowedVersion(request.DeleteObject, o.Key, o.VersionID) }
	if c.who.Name == access.Anonymous && !slices.ContainsFunc(list.Objects, mayDelete) {
		return s3err.AccessDenied
	}
	outcomes := make([]xmlbody.Deleted, len(list.Objects))
	room := make(chan struct{}, deletesAtOnce)
	var group sync.WaitGroup
	for i, doomed := range list.Objects {
		room <- struct{}{}
		group.Go(func() {
			outcomes[i] = xmlbody.Deleted{Key: doomed.Key, VersionID: doomed.VersionID, Err: kindOf(c.deleteOne(&doomed))}
			<-room
		})
	}
	group.Wait()
	c.deleted = outcomes
	return c.xml(xmlbody.AppendDeleted(nil, outcomes, list.Quiet))
}

func (c *call) deleteOne(doomed *xmlbody.Doomed) error {
	if !c.allowedVersion(request.DeleteObject, doomed.Key, doomed.VersionID) || doomed.ETag != "" && !c.allowed(request.GetObject, doomed.Key) {
		return s3err.AccessDenied
	}
	if err := request.CheckKey(doomed.Key); err != nil {
		return err
	}
	if err := c.checkVersion(doomed.VersionID); err != nil {
		return err
	}
	_, err := c.server.buckets.Delete(c.ctx, c.Bucket, doomed.Key, ifMatch(doomed.ETag))
	return err
}
