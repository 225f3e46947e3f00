// Package allocate picks volumes for new blobs, hands out their fids, and creates volumes when none takes blobs.
//
// A volume's record is written before the orders to create its copies. Of many requests that find no writable volume, one creates
// volumes and the others wait for it.
package allocate
