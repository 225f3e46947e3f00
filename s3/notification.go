package s3

import (
	"net/http"

	"weed/internal/bucket/events"
	"weed/internal/http/httpx"
	"weed/s3/request"
	"weed/s3/xmlbody"
)

func (c *call) getNotification() error {
	rules, err := c.in.EventRules()
	if err != nil {
		return err
	}
	c.showPause()
	return c.xml(xmlbody.AppendNotification(nil, rules))
}

func (c *call) putNotification() error {
	rules, err := parse(c, xmlbody.ReadNotification)
	if err != nil {
		return err
	}
	return c.server.buckets.Events().SetRules(c.ctx, c.Bucket, rules)
}

// intents are the events that package objects can't tell from the change itself.
var intents = map[request.Operation]events.Name{
	request.PostObject: events.Post, request.CopyObject: events.Copy, "RewindBucket": events.Copy, "PutObjectTagging": events.TagsPut,
	"DeleteObjectTagging": events.TagsDeleted, "PutObjectAcl": events.ACLPut, "PutObjectRetention": events.RetentionPut,
}

// noteOrigin gives the changes of an identified request their origin. It does so in every bucket, because the remembered rules may be stale.
func (c *call) noteOrigin() {
	if c.who != nil && c.Method != http.MethodGet && c.Method != http.MethodHead {
		c.ctx = events.With(c.ctx, events.Origin{Who: c.who.Name, Addr: httpx.ClientOf(c.http).Addr, Intent: intents[c.Op]})
	}
}
