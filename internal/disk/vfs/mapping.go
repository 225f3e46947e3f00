package vfs

import (
	"errors"
	"fmt"
	"syscall"
)

// ExplainMapping adds advice to the error of opening a database if its file system has no mmap, for which the system says "no such device".
func ExplainMapping(err error) error {
	if !errors.Is(err, syscall.ENODEV) {
		return err
	}
	return fmt.Errorf("%w: this file system seems to have no mmap, which the metadata needs. Put -filer.dir and -master.mdir of weed server on "+
		"a plain disk, or mount mergerfs with cache.files=auto-full", err)
}
