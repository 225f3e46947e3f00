package zerocopy

import (
	"errors"

	"golang.org/x/sys/unix"
)

// probe reports whether both calls reach the kernel, which then rejects the descriptors.
func probe() bool {
	_, sendfile := unix.Sendfile(-1, -1, nil, 1)
	_, splice := unix.Splice(-1, nil, -1, nil, 1, 0)
	return errors.Is(sendfile, unix.EBADF) && errors.Is(splice, unix.EBADF)
}
