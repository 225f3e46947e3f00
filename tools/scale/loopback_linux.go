package main

import "syscall"

// onLoopback has a socket hear what comes to any loopback address, and nothing from outside.
func onLoopback(_, _ string, c syscall.RawConn) (err error) {
	if e := c.Control(func(fd uintptr) { err = syscall.BindToDevice(int(fd), "lo") }); e != nil {
		return e
	}
	return err
}
