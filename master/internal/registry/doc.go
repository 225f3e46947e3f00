// Package registry accepts the heartbeats of volume servers, and knows which servers, filers and gateways are up.
//
// A volume server has one name for good, and one address at a time, which no other server has. The sequences of keys and volume ids
// are raised above what a server reports before any blob is assigned to it.
package registry
