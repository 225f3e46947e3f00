package console

import "weed/internal/wire"

// exposureFindings reports a store whose S3 keys do not protect it.
func exposureFindings(o *wire.Overview) []finding {
	if !o.Exposed {
		return nil
	}
	return []finding{{Level: bad, What: "The S3 keys do not protect this store: anyone who can reach its other ports may read and delete all objects.",
		Then: "Start weed server with -closed, or give all servers a -secretFile without -secretOptional. If the store is meant to be open, add -open."}}
}
