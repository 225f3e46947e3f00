package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"weed/s3/checksum"
)

// A mover is a client that uploads and downloads an object of 1 GiB.
type mover interface {
	fmt.Stringer
	upload(g *gateway, key string) error
	download(g *gateway, key string) error
}

// largePart is each part of that object.
func largePart() []byte { return bytes.Repeat([]byte{1, 2, 3, 4}, s3PartBytes/4) }

// movers returns the aws cli, if it is installed, and the bench's own client.
func (b *bench) movers() ([]mover, error) {
	binary, err := exec.LookPath(b.aws)
	if errors.Is(err, exec.ErrNotFound) {
		fmt.Println("  the aws cli is not installed: its figures are left out (pip install awscli)")
		return []mover{ownMover{}}, nil
	}
	if err != nil {
		return nil, err
	}
	file, err := os.Create(filepath.Join(b.dir, "large-object"))
	if err != nil {
		return nil, err
	}
	for part, n := largePart(), 0; n < largeBytes && err == nil; n += len(part) {
		_, err = file.Write(part)
	}
	return []mover{awsMover{b.ctx, binary, file.Name()}, ownMover{}}, errors.Join(err, file.Sync(), file.Close())
}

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

// awsMover runs `aws s3 cp` with its default settings.
type awsMover struct {
	ctx          context.Context
	binary, file string
}

func (awsMover) String() string { return "aws s3 cp" }

func (m awsMover) upload(g *gateway, key string) error {
	return m.copy(g, m.file, "s3://"+s3Bucket+"/"+key)
}

func (m awsMover) download(g *gateway, key string) error {
	return m.copy(g, "s3://"+s3Bucket+"/"+key, os.DevNull)
}

func (m awsMover) copy(g *gateway, from, to string) error {
	cmd := exec.CommandContext(m.ctx, m.binary, "s3", "cp", "--only-show-errors", "--endpoint-url=http://"+g.addr, from, to)
	// Nothing of the user's profiles, keys and proxies counts.
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "AWS_CONFIG_FILE=" + os.DevNull, "AWS_SHARED_CREDENTIALS_FILE=" + os.DevNull, "AWS_EC2_METADATA_DISABLED=true",
		"AWS_ACCESS_KEY_ID=" + s3Key.AccessKey, "AWS_SECRET_ACCESS_KEY=" + s3Key.Secret, "AWS_DEFAULT_REGION=" + s3Key.Region}
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}
