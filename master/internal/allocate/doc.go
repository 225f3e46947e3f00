// Package allocate picks volumes for new blobs, hands out their fids, and creates volumes when no volume is writable.
//
// A volume's record is written before the commands to create its copies. When many requests find no writable volume, one
// request creates volumes and the others wait for it.
package allocate
