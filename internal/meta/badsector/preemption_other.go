//go:build !linux

package badsector

// withoutPreemption only runs do, because only Linux is known to repeat a page fault for ever.
func withoutPreemption(do func()) { do() }
