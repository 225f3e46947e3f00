package objects

// LimitLists lowers the memory for the lists of chunks.
func (b *Buckets) LimitLists(bytes int64) { b.contents.lists.maxBytes = bytes }

// ListedBytes returns the memory of those lists.
func (b *Buckets) ListedBytes() int64 { return b.contents.lists.bytes }
