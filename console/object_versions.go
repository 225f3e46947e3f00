package console

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"weed/internal/ops/gateway"
)

const (
	versionsPerPage = 50
	// copyTimeout bounds a copy on the gateway, which reads and writes the whole content.
	copyTimeout = 10 * time.Minute
)

func (p *place) objectLink(pairs ...string) string {
	return link("object", append([]string{"bucket", p.bucket, "key", p.key}, pairs...)...)
}

func showVersions(o *object, box *panel) error {
	if box.Omit = !o.isVersioned(); box.Omit {
		return nil
	}
	q := gateway.VersionQuery{Prefix: o.key, Limit: versionsPerPage} // the key itself sorts before the longer keys with its prefix
	if q.AfterVersion = o.param("after"); q.AfterVersion != "" {
		q.AfterKey, box.Links = o.key, []cell{{Text: "Newest versions", Link: o.objectLink()}}
	}
	page, err := o.s3.Versions(o.asking, o.bucket, q)
	box.Button, box.Table = "", plainTable("There are no more versions.", "Modified", "Version", "State", "Size", "Actions")
	box.Help = "Restore copies a version of up to 5 GiB, with its metadata and tags, to a new current version. Click a time to see that version."
	for i := range page.Versions {
		if v := &page.Versions[i]; v.Key == o.key {
			box.Table.Rows = append(box.Table.Rows, o.versionRow(v))
		}
	}
	if page.IsTruncated && page.NextKey == o.key {
		box.Links = append(box.Links, cell{Text: "Older versions", Link: o.objectLink("after", page.NextVersion)})
	}
	return err
}

func (o *object) versionRow(v *gateway.Version) []cell {
	action := func(text, step string) button {
		return button{Text: text, Name: "versions", Target: o.objectLink("id", v.ID, "step", step), Danger: step != "restore"}
	}
	when, state := moment(v.LastModified), cell{Text: "old", Badge: true}
	if v.IsMarker() {
		return []cell{when, {Text: v.ID}, {Text: "delete marker", Class: warning, Badge: true}, {}, {Buttons: []button{action("Remove marker", "unmark")}}}
	}
	when.Link = o.objectLink("version", v.ID)
	buttons := []button{{Text: "Download", Link: link("data", "bucket", o.bucket, "key", o.key, "version", v.ID)}}
	if v.IsLatest {
		state.Text, state.Class = "current", good
	} else {
		buttons = append(buttons, action("Restore", "restore"))
	}
	return []cell{when, {Text: v.ID}, state, size(v.Size), {Buttons: append(buttons, action("Delete", "delete"))}}
}

func changeVersion(o *object) (string, error) {
	id := o.param("id")
	switch step := o.param("step"); {
	case id == "":
		return "", badInput("The request names no version.")
	case step == "restore":
		return "", o.restore(id)
	case step == "delete" || step == "unmark":
		return "", o.deleteVersion(id)
	}
	return "", badInput("There is no such action.")
}

func isTooLargeToCopy(header http.Header) bool {
	bytes, _ := strconv.ParseInt(header.Get("Content-Length"), 10, 64) // without a length the gateway judges
	return bytes > maxUploadBytes
}

func (o *object) restore(id string) error {
	old, err := o.head(id)
	if err != nil {
		return err
	}
	if isTooLargeToCopy(old) {
		return badInput("This version has more than 5 GiB, which is the limit of a copy in S3. Nothing was changed. " +
			"Download the version and upload it with an S3 client, or delete the newer versions and markers.")
	}
	if state, _ := o.s3.Versioning(o.asking, o.bucket); state != gateway.Enabled && !o.isConfirmed() { // an unknown state may be Suspended
		o.ask(panel{Title: "Restore this version?", Button: "Restore",
			Help: "While versioning is suspended, the restored copy replaces the version “null” permanently. Enable versioning first to keep that version."}, o.objectLink())
		return nil
	}
	ctx, cancel := context.WithTimeout(o.ctx, copyTimeout)
	defer cancel()
	if err := o.s3.Restore(ctx, o.bucket, o.key, id, old); err != nil {
		return err
	}
	return o.done(o.objectLink(), notice{Text: "The version was restored."})
}

func (o *object) deleteVersion(id string) error {
	if !o.isConfirmed() {
		return o.askToDeleteVersion(id)
	}
	if err := o.s3.Delete(o.asking, gateway.Request{Bucket: o.bucket, Key: o.key, Header: o.bypassHeader()}.AtVersion(id)); err != nil {
		return err
	}
	next := o.objectLink()
	if _, err := o.head(""); err == error(errNoObject) { // that was the last version
		next = folderLink(o.bucket, folderOf(o.key))
	}
	if o.param("step") == "unmark" {
		return o.done(next, notice{Text: "The delete marker was removed."})
	}
	return o.done(next, notice{Text: "The version was deleted permanently."})
}

func (o *object) askToDeleteVersion(id string) error {
	box := panel{Title: "Delete this version permanently?", Button: "Delete permanently",
		Help:  "Nobody can undo this. If this is the current version, the next older version becomes current.",
		Facts: []fact{{Name: "Object", Value: o.key}, {Name: "Version", Value: id}}}
	switch header, err := o.head(id); {
	case gateway.HasStatus(err, http.StatusMethodNotAllowed): // S3 has no HEAD for a marker
		box.Title, box.Button = "Remove this delete marker?", "Remove marker"
		box.Help = "If the marker is the newest entry, the next older version becomes current."
	case gateway.HasStatus(err, http.StatusForbidden): // the key may still delete the version
	case err != nil:
		return err
	default:
		lock := lockOf(header)
		if box.Facts = append(box.Facts, lock.facts()...); lock.isRetained(governance) {
			box.Fields = []field{bypassField()}
		}
	}
	o.ask(box, o.objectLink())
	return nil
}

// deletionEffect says what the deletion of objects does in this bucket.
func (p *place) deletionEffect() string {
	const back = " “Show deleted” in the list of objects leads to the versions."
	switch state, err := p.s3.Versioning(p.asking, p.bucket); {
	case err != nil:
		return "Unless the bucket has versioning, the objects are deleted permanently."
	case state == gateway.Enabled:
		return "This bucket has versioning: deleted objects are only hidden, and their versions still use space." + back
	case state == gateway.Suspended:
		return "Versioning is suspended: the version “null” of each object is deleted permanently. Other versions are only hidden." + back
	}
	return "The console can't undo this."
}

// listWithDeleted is listFolder with the keys whose newest entry is a delete marker.
func (p *place) listWithDeleted(prefix, text string) (rows [][]cell, next string, err error) {
	const maxPages = 20 // one page may hold the versions of a single key
	next = p.param("after")
	for i := 0; i < maxPages && len(rows) < maxEntries; i++ {
		// Only the newest entry of a key counts, so the next page skips the rest of the last key's versions.
		page, err := p.s3.Versions(p.asking, p.bucket, gateway.VersionQuery{Prefix: prefix + text, Delimiter: "/", AfterKey: next, Limit: 1000})
		if err != nil {
			return nil, "", err
		}
		for _, folder := range page.Folders {
			row := folderRow(folder, link("objects", "bucket", p.bucket, "prefix", folder, "deleted", "yes"))
			row[1].Buttons = []button{p.restoreButton(folder)}
			rows = append(rows, row)
		}
		for _, v := range page.Versions {
			if !v.IsLatest {
				continue
			}
			row := []cell{p.objectCell(prefix, v.Object), size(v.Size), moment(v.LastModified)}
			if v.IsMarker() {
				row[0].Pick, row[1] = "", cell{Text: "deleted", Class: warning, Badge: true}
			}
			rows = append(rows, row)
		}
		if next = page.NextKey; !page.IsTruncated {
			return rows, "", nil
		}
	}
	return rows, next, nil
}
