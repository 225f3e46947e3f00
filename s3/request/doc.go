// Package request finds out what an S3 request asks for: one named operation of the service model, a bucket and a key.
//
// The caller fills a Head from its HTTP server without copying; Parse does the rest. What the model knows and this server
// does not do has a name too, so that it is refused by name and never taken for another operation. A header that asks for
// something that this server does not do is refused here.
//
// Parse is the only reading of a request. Signatures, policies and handlers use its Call, in which each name is decoded and has one value.
//
// A key is what stands in the request's path, decoded once. It is never cleaned: "a//b", "./a" and "a/../b" are keys.
package request
