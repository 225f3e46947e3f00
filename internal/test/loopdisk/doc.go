// Package loopdisk gives a test real file systems that can hang, fill, fail, get bad sectors, lose power and go back in time.
//
// It needs Linux and root. All mounts are in a mount namespace of the test, so none is left behind.
package loopdisk
