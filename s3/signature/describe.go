package signature

import (
	"math"
	"time"

	"weed/s3/request"
)

// A Description says how a request was signed, in the words of AWS's condition keys.
type Description struct {
	AuthType string // REST-HEADER, REST-QUERY-STRING or POST
	Version  string // AWS4-HMAC-SHA256, or AWS for version 2
	// Age is the time since a link or a form was signed. Version 2 does not sign that time, so it has the greatest age:
	// otherwise it would evade every limit.
	Age    time.Duration
	HasAge bool // false for a signature in the header
}

// Describe describes a signature that has been verified.
func Describe(c *request.Call, now time.Time) Description {
	const version2 = "AWS"
	dated := func(authType string, isV4 bool, date string) Description {
		d := Description{AuthType: authType, Version: version2, Age: math.MaxInt64, HasAge: true}
		if isV4 {
			d.Version = algorithmV4
			if signed, err := time.Parse(shortTime, date); err == nil {
				d.Age = max(now.Sub(signed), 0)
			}
		}
		return d
	}
	if c.Op == request.PostObject {
		_, isV4 := c.Lookup("x-amz-signature")
		return dated("POST", isV4, c.Get("x-amz-date"))
	}
	switch kind := mechanism(c); kind {
	case queryV4, queryV2:
		return dated("REST-QUERY-STRING", kind == queryV4, c.Params.Get("X-Amz-Date"))
	case headerV2:
		return Description{AuthType: "REST-HEADER", Version: version2}
	default:
		return Description{AuthType: "REST-HEADER", Version: algorithmV4}
	}
}
