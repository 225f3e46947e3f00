// Package registry accepts the heartbeats of volume servers, and knows which servers, filers and gateways are up.
//
// A volume server keeps its name for good. It has one address at a time, which no other server has. The sequences of keys and volume ids are
// raised above what a server reports before any blob is assigned to that server.
package registry
