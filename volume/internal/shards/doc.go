// Package shards is a volume server's part in erasure coding. It reads shards from other servers, and runs the steps that the
// leading master orders. It decides nothing: see master/internal/plan.
package shards
