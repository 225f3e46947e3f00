//go:build !linux

package main

import (
	"errors"
	"syscall"
)

func onLoopback(_, _ string, _ syscall.RawConn) error {
	return errors.New("played volume servers need Linux, where all addresses 127.x.y.z are this machine's")
}
