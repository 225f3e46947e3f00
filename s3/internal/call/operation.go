package call

import (
	"weed/internal/bucket/events"
	"weed/s3/checksum"
	"weed/s3/internal/rights"
	"weed/s3/internal/settings"
	"weed/s3/request"
)

// An Operation is a handler, with what the gateway must know to judge its requests.
type Operation struct {
	Serve func(*Request) error
	// Check refuses what Serve would refuse before it reads the content. It is for clients that send Expect: 100-continue, and may be nil.
	Check func(*Request) error
	// Recheck is called if a Frequent operation finds that another bucket has taken the place of before. The new bucket has
	// admitted the request. It may be nil.
	Recheck func(c *Request, before *settings.Bucket) error

	MaxDocument int64            // the most bytes of XML or JSON in the body; 0 if the body is no document
	Unsigned    bool             // the headers carry no signature: a form has it in its body, and a preflight has none
	Judges      bool             // Serve checks the rights itself, because they depend on more than bucket and key
	Frequent    bool             // cached settings may admit it; Serve must use the store from one goroutine
	Lists       bool             // the response is a page of up to 1,000 entries
	Confirms    rights.LateFacts // Serve calls Rights.Confirm when it knows these
	Sums        checksum.Set     // are computed of the body, whatever the client asks for
	Event       events.Name      // of its changes, where package objects can't tell the event from the change
}

// Operations are handlers by the name of their operation.
type Operations map[request.Operation]Operation
