package boltkv

import (
	"errors"
	"os"
	"strconv"
	"sync"
)

// mapping is a read-only view of the file, in which reads check pages without a copy. bbolt does not hand out its own mapping.
type mapping struct {
	mu  sync.Mutex
	all [][]byte // each mapping is at least twice as long as the previous; snapshots may still use the older mappings
}

// covering returns the first size bytes of the file, or nil if pages have to be read one by one.
func (m *mapping) covering(f *os.File, size int64) []byte {
	if strconv.IntSize < 64 { // the address space is too small for a second mapping
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.all) == 0 || int64(len(m.all[len(m.all)-1])) < size {
		longer := mapFile(f, int(max(2*size, mappedBytes)))
		if longer == nil {
			return nil
		}
		m.all = append(m.all, longer)
	}
	return m.all[len(m.all)-1][:size:size]
}

func (m *mapping) close() (err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, b := range m.all {
		err = errors.Join(err, unmap(b))
	}
	m.all = nil
	return err
}
