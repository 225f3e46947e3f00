package cassandra

import "weed/filer/store"

// Buckets implements store.Store: there are none yet.
func (s *Store) Buckets() (store.Buckets, error) { return nil, store.ErrNoBuckets }
