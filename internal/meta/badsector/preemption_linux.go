package badsector

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// withoutPreemption runs do on a thread that does not get SIGURG.
//
// Linux reports an unreadable page only at the second try of a page fault, and starts the fault from scratch if a signal is pending
// after the first try. Go takes a thread in a page fault for a busy thread, and sends it SIGURG after 10 ms. So the fault would never end.
// The goroutine can still be preempted at each function call.
func withoutPreemption(do func()) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var preemption, before unix.Sigset_t
	preemption.Val[0] = 1 << (unix.SIGURG - 1)
	if unix.PthreadSigmask(unix.SIG_BLOCK, &preemption, &before) == nil {
		defer unix.PthreadSigmask(unix.SIG_SETMASK, &before, nil) //nolint:errcheck // the same call has just worked
	}
	do()
}
