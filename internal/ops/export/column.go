package export

import (
	"fmt"
	"io"

	"weed/internal/blob"
)

// WarnOfFragments precedes the export of a column, so that nobody takes the archive for a copy of objects.
func WarnOfFragments(w io.Writer, id blob.VolumeID) {
	fmt.Fprintf(w, "warning: the blobs of volume %d are pieces or parity of large S3 objects, and no whole files. "+
		"Read the objects through S3, or save them with weed backup -all\n", id)
}
