package record

import (
	"hash/crc32"

	"golang.org/x/sys/cpu"
)

var hasWide = cpu.X86.HasSSE42

// runBytes is the length of each of three runs that are read side by side. Package crc32 has runs of 1,344 bytes, which are too
// short for the processor to fetch ahead. Three of these fit into 256 KiB, and begin at different places of a page.
const runBytes = 85 << 10

// runShift is x to the power of a run's bits, modulo the polynomial: what zeros make of a CRC of 1.
var runShift = ^crc32.Update(^uint32(1<<31), castagnoli, make([]byte, runBytes))

// updateWide goes on with a checksum over most of data, and returns the rest.
func updateWide(crc uint32, data []byte) (_ uint32, rest []byte) {
	for ; hasWide && len(data) >= 3*runBytes; data = data[3*runBytes:] {
		a, b, c := threeRuns(^crc, &data[0], runBytes)
		crc = ^(pastRun(pastRun(a)^b) ^ c)
	}
	return crc, data
}

// pastRun multiplies a CRC by runShift. The highest power is in the lowest bit.
func pastRun(crc uint32) (product uint32) {
	for factor := runShift; factor != 0; factor <<= 1 {
		product ^= crc & -(factor >> 31)
		crc = crc>>1 ^ crc32.Castagnoli&-(crc&1)
	}
	return product
}

// threeRuns returns the CRCs, not inverted, of three runs of n bytes from p on. The first begins with crc and the others with 0.
// n is a multiple of 64.
//
//go:noescape
func threeRuns(crc uint32, p *byte, n int) (a, b, c uint32)
