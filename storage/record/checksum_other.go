//go:build !amd64

package record

const hasWide = false

// updateWide leaves all data to package crc32.
func updateWide(crc uint32, data []byte) (_ uint32, rest []byte) { return crc, data }
