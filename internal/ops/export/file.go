package export

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"weed/internal/disk/vfs"
	"weed/internal/text/termtext"
)

// ErrIncomplete says that something was left out of what was written, which is whole apart from that.
var ErrIncomplete = errors.New("not everything could be read")

// CheckOutput refuses what is no name for Write.
func CheckOutput(name string) error {
	if name != "-" && !strings.HasSuffix(name, ".tar") {
		return fmt.Errorf("%q is neither - nor the name of a .tar file", name)
	}
	return nil
}

// Write has a file written under a temporary name, makes it durable and gives it its name; "-" stands for stdout. A file
// of which write says ErrIncomplete gets its name as well; after any other error nothing is left.
func Write(stdout io.Writer, name string, write func(io.Writer) error) error {
	if name == "-" {
		w := bufio.NewWriterSize(termtext.Raw(stdout), 1<<20)
		err := write(w)
		return errors.Join(err, w.Flush())
	}
	var incomplete error
	// The file has private data, so it gets the mode of the store's own files.
	err := vfs.Publish(name, 0o640, func(w io.Writer) error {
		err := write(w)
		if errors.Is(err, ErrIncomplete) {
			incomplete, err = err, nil
		}
		return err
	})
	return cmp.Or(err, incomplete)
}
