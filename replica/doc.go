// Package replica writes to the volumes of one server: each has one writer, whether it has one copy or several.
//
// It owns the queue of each volume, group commit, the shipping of what was appended, the clock, and this server's part in the
// groups of servers that hold the other copies. The bytes belong to package storage, whose Log does what the writer says; the rules
// of the groups belong to package replication. It refuses to know HTTP and masters beyond the two interfaces in Config.
//
// # The way of a put
//
// put.go has it from top to bottom:
//
//	Put          the record is laid out, and queued
//	appendNext   the Decider is asked whether it may be appended; storage writes the batch at the end of the log; the other
//	             copies get the same bytes
//	persist      one sync covers the batch
//	publish      the Decider has said that it is committed: readers find it, and all callers of the batch are answered
//
// The Decider of the only copy is a replication.Alone: what is durable here is committed. That of a volume with several copies is a
// replication.Group, for which all members must have the bytes. Nothing else differs, so a volume can join a group while it serves.
//
// # Words
//
//	turn     one pass of the writer: it runs the tasks that were posted, and appends a batch. Turns never overlap, so what belongs
//	         to them needs no lock
//	lead     a caller takes the turn in which its own operation is appended
//	help     a goroutine that has read a message of another server takes the turn that the message leads to
//	flight   the batch that was appended and is not committed
//	gather   to wait a moment until those that were just answered have come again, so that they share the next batch
//	member   this server's part in the group of a volume
//
// # Invariants
//
//   - An operation that was answered with success is committed. One that failed has not happened, and will not; where that can't be
//     told the answer is storage.ErrOutcomeUnknown.
//   - Between two turns all of the log of the only copy is committed or taken back.
//   - A group is called in turns only, so what comes over the network is written, synced and acknowledged together with what
//     callers put.
//   - The clock does not wake a member that has nothing to do. Thousands of idle volumes cost a look at two words of each.
//
// # Use
//
//	set := replica.NewSet(store, replica.Config{Self: "10.0.0.1:8080", Links: links, Masters: masters})
//	err := set.Rejoin()                                         // those that were members go on
//	go set.Run(ctx)
//	volume, ok := set.Volume(3)
//	err = volume.Put(&storage.Needle{Key: 1, Cookie: 0x637037d6, Data: []byte("hello")})
//	m := volume.Member()
//	if m != nil && !m.Readable() && !m.Await(within) { ... }    // before a blob is looked up
package replica
