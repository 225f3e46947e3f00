package s3

import (
	"net/http"
	"slices"
	"sync"

	"weed/filer/objects"
	"weed/internal/bucket/effect"
	"weed/s3/access"
	"weed/s3/request"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

func (c *call) deleteObject() error {
	marker, err := c.remove(c.Key, c.versionID(), c.Get("if-match"))
	if err != nil {
		return err
	}
	if c.versionID() != "" && c.in.Versioning != objects.Unversioned {
		c.set("x-amz-version-id", c.versionID())
	}
	if marker != nil {
		c.showMarker(marker)
	}
	return c.nothing(http.StatusNoContent)
}

// remove deletes an object or a version. It returns the delete marker that it has added or removed, or nil.
func (c *call) remove(key, versionID, etags string) (marker *objects.Object, err error) {
	done, err := c.server.buckets.Versions().Delete(c.ctx, c.Bucket, key, objects.DeleteOptions{VersionID: versionID, Check: c.ifMatch(etags, versionID),
		Overrides: c.bypass(key), Owner: c.who.Account,
		MarkMissing: etags == ""}) // of several conditional deletions only one adds a marker
	if done.Found != nil && done.Found.DeleteMarker {
		return done.Found, err
	}
	return done.Marker, err
}

// ifMatch returns the condition of a deletion. What is gone is no failure of it: a repeated deletion meets nothing.
func (c *call) ifMatch(list, versionID string) func(now *objects.Object) error {
	if list == "" {
		return nil
	}
	return func(now *objects.Object) error {
		if now == nil {
			return nil
		}
		return c.compare(list, versionID, now)
	}
}

// deletesAtOnce is how many objects of one DeleteObjects are deleted together: they share syncs of the store.
const deletesAtOnce = 32

func (c *call) deleteObjects() error {
	list, err := parse(c, xmlbody.ReadDelete)
	if err != nil {
		return err
	}
	c.who = c.who.ForMany()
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
			marker, err := c.deleteOne(&doomed)
			if outcomes[i] = (xmlbody.Deleted{Key: doomed.Key, VersionID: doomed.VersionID, Err: kindOf(err)}); marker != nil {
				outcomes[i].Marker = marker.Version()
			}
			<-room
		})
	}
	group.Wait()
	c.deleted = outcomes
	return c.xml(xmlbody.AppendDeleted(nil, outcomes, list.Quiet))
}

func (c *call) deleteOne(doomed *xmlbody.Doomed) (marker *objects.Object, err error) {
	e := &effect.Effect{Op: string(request.DeleteObject), Key: doomed.Key, Version: doomed.VersionID, Compares: doomed.ETag != ""}
	if err := c.permitOn(c.in, e, nil); err != nil {
		return nil, err
	}
	if err := request.CheckKey(doomed.Key); err != nil {
		return nil, err
	}
	return c.remove(doomed.Key, doomed.VersionID, doomed.ETag)
}
