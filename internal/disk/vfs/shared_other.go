//go:build !linux

package vfs

import "errors"

// SharedBytes works only on Linux.
func SharedBytes(string) (int64, error) { return 0, errors.ErrUnsupported }
