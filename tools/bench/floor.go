package main

import (
	"errors"
	"hash/crc32"
	"io"
	"net"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// floor is what 1 GiB costs a plain loop, without HTTP and digests: seconds of processor time, one value a round.
type floor struct {
	store []float64 // from a socket into a file, synced
	check []float64 // read from the page cache for its CRC-32C; a volume server checks a blob before it sends it
	send  []float64 // by sendfile
}

// measure adds a round. Its file stays, like those of the servers: memory that was just freed can be cheaper than fresh memory.
func (f *floor) measure(dir string) error {
	file, err := os.CreateTemp(dir, "floor-")
	if err != nil {
		return err
	}
	defer file.Close() //nolint:errcheck // it was synced
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	defer ln.Close() //nolint:errcheck // nothing is lost with it
	client, err := net.Dial("tcp", ln.Addr().String())
	if err != nil {
		return err
	}
	played := make(chan error, 1)
	go func() { played <- errors.Join(upAndDown(client), client.Close()) }()
	conn, err := ln.Accept()
	if err != nil {
		return errors.Join(err, client.Close(), <-played)
	}
	return errors.Join(f.serve(conn, file), conn.Close(), <-played)
}

// upAndDown is the client: it sends 1 GiB and reads it back.
func upAndDown(conn net.Conn) (err error) {
	buf := make([]byte, 256<<10)
	for n := 0; n < largeBytes && err == nil; n += len(buf) {
		_, err = conn.Write(buf)
	}
	for n := 0; n < largeBytes && err == nil; n += len(buf) {
		_, err = io.ReadFull(conn, buf)
	}
	return err
}

func (f *floor) serve(conn net.Conn, file *os.File) error {
	buf := make([]byte, 256<<10)
	sum := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	err := eachPart(file, &f.store, func() error {
		_, err := io.CopyBuffer(struct{ io.Writer }{file}, io.LimitReader(conn, s3PartBytes), buf) // no splice: digests need the bytes
		return errors.Join(err, file.Sync())
	})
	if err != nil {
		return err
	}
	err = eachPart(file, &f.check, func() error {
		_, err := io.CopyBuffer(sum, io.LimitReader(file, s3PartBytes), buf)
		return err
	})
	if err != nil {
		return err
	}
	return eachPart(file, &f.send, func() error {
		_, err := io.CopyN(conn, file, s3PartBytes)
		return err
	})
}

// eachPart does a step for each part of a file from its beginning, and notes the processor time of this thread alone.
func eachPart(file *os.File, seconds *[]float64, step func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	_, err := file.Seek(0, io.SeekStart)
	err = errors.Join(err, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before))
	for n := 0; n < largeBytes && err == nil; n += s3PartBytes {
		err = step()
	}
	err = errors.Join(err, unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after))
	*seconds = append(*seconds, time.Duration(after.Nano()-before.Nano()).Seconds())
	return err
}
