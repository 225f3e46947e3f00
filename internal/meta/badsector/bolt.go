package badsector

import (
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/debug"
	"syscall"
)

// Guard runs do, which reads a mapped file. It returns the reason if do panics, or touches a page that can't be read.
func Guard(do func()) (reason any) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() { reason = recover() }()
	withoutPreemption(do)
	return nil
}

// CheckMetaPages returns an error if one of the first two pages of a bbolt file has a bad sector. Call it before the file is opened
// by bbolt, and before each transaction. Guard is not enough there: bbolt reads these pages under locks that a panic leaves locked.
func CheckMetaPages(file io.ReaderAt) error {
	for page := range int64(2) {
		if _, err := file.ReadAt(make([]byte, 1), page*int64(os.Getpagesize())); In(file, err) {
			return fmt.Errorf("page %d can't be read (%v)", page, syscall.EIO)
		}
	}
	return nil
}

// HasWriter reports whether a process holds bbolt's lock for writing. It is for a file that bbolt can't open any more.
func HasWriter(path string) bool {
	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close() //nolint:errcheck // it is only locked
	return errors.Is(syscall.Flock(int(file.Fd()), syscall.LOCK_SH|syscall.LOCK_NB), syscall.EWOULDBLOCK)
}
