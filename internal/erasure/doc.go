// Package erasure cuts the compacted part of a log into shards, and reads it from them. It knows neither HTTP nor volumes.
//
//	Code      how one log was cut; each shard and each coded copy carries it
//	Feed    serves the shards of a new code from a plain copy
//	Shelf     the shard files of one server
//	Reader    reads the log from shards wherever they are, and computes what is missing
//	Prove     reads all shards back, and rebuilds some for a trial
//
// docs/design/erasure.md says how the cluster uses these. FORMAT.md describes the files.
package erasure
