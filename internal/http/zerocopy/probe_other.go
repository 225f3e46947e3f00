//go:build !linux

package zerocopy

func probe() bool { return true }
