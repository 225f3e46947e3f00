package main

import (
	"bytes"

	"weed/s3/checksum"
)

const largeBytes = 1 << 30

// largePart is each part of an object of largeBytes.
func largePart() []byte { return bytes.Repeat([]byte{1, 2, 3, 4}, s3PartBytes/4) }

// ownMover sends the requests of the aws cli, several times as fast.
type ownMover struct{}

func (ownMover) String() string { return "a quick client in Go" }

func (ownMover) upload(g *gateway, key string) error {
	part, crc := newS3Body(largePart()), checksum.CRC32.New()
	crc.Write(part.bytes)
	return newS3Client(g, s3AtOnce).upload(key, part, checksum.Encode(crc.Sum(nil)), largeBytes/s3PartBytes)
}

func (ownMover) download(g *gateway, key string) error {
	return newS3Client(g, s3AtOnce).download(key, s3PartBytes, largeBytes/s3PartBytes)
}
