//go:build !linux

package badsector

import "io"

// Only Linux is known to need these two remedies.

func withoutPreemption(do func()) { do() }

func readSinglePages(io.ReaderAt, int64) bool { return false }
