// Package storage keeps blobs ("needles") on the disks of one server.
//
// It owns the bytes: the files of a volume (FORMAT.md draws them), the index in memory, and recovery after a crash. It refuses to
// know anything of HTTP, of the cluster, or of who may read what beyond the cookie.
//
// It is passive: it starts no goroutine, keeps no callback, and decides nothing about when to write.
//
//	Store       the volumes in a server's directories, and their room
//	Volume      an append-only log with its index, for any number of readers
//	Log         its end, for its only writer (package replica): Append, Sync, Publish, Truncate, Swap
//	Snapshot    what is published at one moment, for long work beside the writer (packages upkeep and offline)
//	Successor   a log that is to take the place of another
//
// A coded copy has the compacted part of its log in shards on other servers, and reads it through Config.Shards: see Coding.
//
// Below it, package record reads the log's bytes, idxfile keeps the files that are derived from them, and index finds keys.
//
// Invariants:
//   - What was synced and published is found after any crash. An append that failed is not readable, neither then nor after a
//     restart.
//   - Bytes that are not published are never visible to a reader.
//   - `.dat` is the truth. `.idx` is derived, written behind, and checked against `.dat` when a volume opens.
//   - Only a torn tail that nobody was told of is ever cut off. Damage anywhere else makes the volume
//     read-only and is reported with its place.
//   - Every checksum is verified before a byte of a needle is handed out (see Volume.Open for blobs that
//     are sent from the page cache).
//
// Use:
//
//	store, err := storage.OpenStore(vfs.OS, []storage.Directory{{Path: "./data", MaxVolumes: 7}}, storage.Config{})
//	volume, err := store.Create(3, "pictures", blob.Placement{}, blob.TTL{})
//	log := volume.Log()
//	var change storage.Change
//	err = volume.PreparePut(&change, &storage.Needle{Key: 1, Cookie: 0x637037d6, Data: []byte("hello")})
//	err = log.Append([]*storage.Change{&change}, nil)
//	err = log.Sync()
//	log.Publish(change.End())
//	needle, _, err := volume.Get(1, 0x637037d6, nil)
//	err = store.Close()
package storage
