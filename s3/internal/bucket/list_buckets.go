package bucket

import (
	"context"
	"strconv"
	"time"

	"weed/internal/http/budget"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/internal/settings"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

const (
	// maxBuckets is the most entries on a page of buckets.
	maxBuckets = 10_000
	// maxUnpaged bounds the list for a client that asks for no pages. Such a client may take a first page for the whole list.
	maxUnpaged = 100_000
	// maxListedAtOnce bounds the entries in all responses together, to about 50 MB. The first arg.MaxListed entries of a response do not count.
	maxListedAtOnce = 2 * maxUnpaged
	// listWait is long enough to disconnect slow clients. It is short, because lists that grow may be waiting for each other.
	listWait = 3 * time.Second
)

// listBuckets lists the buckets that the client has a right in.
func (h *Handlers) listBuckets(c *call.Request) error {
	if c.Who.Name == access.Anonymous {
		return s3err.AccessDenied
	}
	limit := maxUnpaged
	if c.Params.Get("continuation-token") != "" {
		limit = maxBuckets
	}
	if text := c.Params.Get("max-buckets"); text != "" {
		var err error
		if limit, err = strconv.Atoi(text); err != nil || limit < 1 || limit > maxBuckets {
			return s3err.InvalidArgument.Because("Argument max-buckets must be an integer between 1 and %d.", maxBuckets).
				With("ArgumentName", "max-buckets").With("ArgumentValue", text)
		}
	}
	list := &bucketList{all: h.listed}
	defer func() { c.Reply.ReleaseWhenSent(h.listed, list.reserved) }()
	answer, err := h.visibleBuckets(c, limit, list.reserve)
	if err != nil {
		return err
	}
	return c.Reply.XML(answer.AppendXML(nil))
}

// visibleBuckets returns up to limit buckets. It calls reserve for each entry that counts against maxListedAtOnce.
func (h *Handlers) visibleBuckets(c *call.Request, limit int, reserve func(context.Context) bool) (*xmlbody.Buckets, error) {
	answer := &xmlbody.Buckets{Owner: reply.Owner(c.Who.Account), Prefix: c.Params.Get("prefix")}
	region := c.Params.Get("bucket-region")
	c.Who = c.Who.ForMany()
	for last := c.Params.Get("continuation-token"); ; { // the last name of the page before
		page, err := h.Buckets.Buckets(c.Ctx, answer.Prefix, last, arg.MaxListed)
		if err != nil {
			return nil, err
		}
		for i := range page {
			b := settings.Bucket{Bucket: page[i]}
			switch last = b.Name; {
			case region != "" && region != b.Region() || !c.Rights.MaySee(&page[i]):
			case len(answer.List) == maxUnpaged:
				return nil, s3err.InvalidRequest.Because("There are more than %d buckets, which is the limit of one response. Ask for pages with max-buckets, "+
					"or run weed bucket list.", maxUnpaged)
			case len(answer.List) == limit: // there is one more
				answer.Next = answer.List[limit-1].Name
				return answer, nil
			case len(answer.List) >= arg.MaxListed && !reserve(c.Ctx):
				return nil, budget.BucketLists.Refuse(
					s3err.SlowDown.For("too many long lists of buckets are in flight: try again, or ask for pages with max-buckets=%d", arg.MaxListed))
			default:
				answer.List = append(answer.List, xmlbody.Bucket{Name: b.Name, Created: b.Created, Region: b.Region()})
			}
		}
		if len(page) < arg.MaxListed {
			return answer, nil
		}
	}
}

// A bucketList is the share of maxListedAtOnce that one response holds.
type bucketList struct {
	all      *budget.Responses // the entries of all responses
	reserved int64
}

func (l *bucketList) reserve(ctx context.Context) bool {
	if !l.all.TryAcquire(1) {
		ctx, cancel := context.WithTimeout(ctx, listWait)
		defer cancel()
		if l.all.Acquire(ctx, 1) != nil {
			return false
		}
	}
	l.reserved++
	return true
}
