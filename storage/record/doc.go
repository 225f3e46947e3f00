// Package record reads and lays out what is in a volume's log: a superblock, and then one record after the other. It
// writes nothing.
//
//	superblock  8 bytes, see Superblock
//	record      cookie 4 | key 8 | size 4 | body, of that size | checksum 4 | time 8 | padding 1 to 8
//	body        data size 4 | data | flags 1 | the fields that the flags announce
//
// All numbers are big endian, and a record begins at a multiple of 8. One of size 0 is a tombstone. ../FORMAT.md has the
// older versions and the rules for readers.
//
// Encoded is a record on its way to the disk, Decode and ReadLayout read one. A Scanner looks at records that may be torn
// or damaged; ScanTail decides with it which part of a log a crash has left unfinished, and a Walker goes through a log
// that is damaged anywhere.
package record
