package objects

import (
	"io"
	"sync"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
)

const (
	// listedChunkBytes is about the memory of a chunk in a list, and listedPartBytes that of a part without its chunks.
	listedChunkBytes, listedPartBytes = 100, 500
	// maxListedBytes bounds the lists of all objects.
	maxListedBytes = 100 << 20
)

// chunkLists has the chunks of the large multipart objects that are being read. The rows of an object's parts go away when it is replaced or
// deleted. Its list then still names the chunks, and keeps them from being deleted.
//
// No read is refused. When the memory is used up, other lists are dropped, and their readers go on with the rows.
type chunkLists struct {
	maxBytes int64

	mu    sync.Mutex // also guards the fields of each list
	open  map[listKey]*chunkList
	bytes int64
}

type listKey struct {
	bucket, upload string
	version        store.Version
}

// A chunkList is shared by all readers of an object.
type chunkList struct {
	all     *chunkLists
	key     listKey
	readers int
	parts   map[int]listedPart // by number; nil when the list is dropped
	bytes   int64
	used    time.Time
}

type listedPart struct {
	chunks []codec.Chunk
	hold   io.Closer // keeps them from being deleted
}

// join returns the list of an object. The caller must leave it.
func (all *chunkLists) join(key listKey) *chunkList {
	all.mu.Lock()
	defer all.mu.Unlock()
	l := all.open[key]
	if l == nil {
		l = &chunkList{all: all, key: key, parts: map[int]listedPart{}, used: time.Now()}
		all.open[key] = l
	}
	l.readers++
	return l
}

func (l *chunkList) leave() {
	l.all.mu.Lock()
	defer l.all.mu.Unlock()
	if l.readers--; l.readers == 0 && l.parts != nil {
		l.dropLocked()
	}
}

func (l *chunkList) dropLocked() {
	for _, p := range l.parts {
		_ = p.hold.Close() // nothing was read
	}
	delete(l.all.open, l.key)
	l.all.bytes -= l.bytes
	l.parts = nil
}

func (l *chunkList) isDropped() bool {
	l.all.mu.Lock()
	defer l.all.mu.Unlock()
	return l.parts == nil
}

// get returns the chunks of a part, which must not be changed. A nil list has no parts.
func (l *chunkList) get(number int) (_ []codec.Chunk, found bool) {
	if l == nil {
		return nil, false
	}
	l.all.mu.Lock()
	defer l.all.mu.Unlock()
	p, found := l.parts[number]
	l.used = time.Now()
	return p.chunks, found
}

// add takes over a part with its hold.
func (l *chunkList) add(number int, p listedPart) {
	bytes := int64(listedPartBytes)
	for i := range p.chunks {
		bytes += listedChunkBytes + int64(len(p.chunks[i].Data))
	}
	all := l.all
	all.mu.Lock()
	defer all.mu.Unlock()
	if _, found := l.parts[number]; found || l.parts == nil {
		_ = p.hold.Close() // nothing was read
		return
	}
	bytes = min(bytes, all.maxBytes/2-l.bytes) // an object of any size gets its list, and leaves memory for others
	l.parts[number], l.bytes, all.bytes = p, l.bytes+bytes, all.bytes+bytes
	for all.bytes > all.maxBytes {
		all.mostWastefulLocked(l).dropLocked()
	}
}

// mostWastefulLocked returns the list with the largest product of memory and time without use.
func (all *chunkLists) mostWastefulLocked(except *chunkList) (worst *chunkList) {
	now := time.Now()
	waste := func(l *chunkList) float64 { return float64(l.bytes) * now.Sub(l.used).Seconds() }
	for _, l := range all.open {
		if l != except && (worst == nil || waste(l) > waste(worst)) {
			worst = l
		}
	}
	return worst
}
