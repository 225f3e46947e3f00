package arg

import (
	"strings"

	"weed/s3/request"
)

// CopySource is the header that names what a copy reads.
const CopySource = "x-amz-copy-source"

// SpacedSource reads each + in the key of a copy source as a space, as AWS does. It reports false if the header has no such reading.
func SpacedSource(header string) (request.Source, bool) {
	path, _, _ := strings.Cut(header, "?")
	// A client that writes a space in another way means a real plus sign.
	if !strings.Contains(path, "+") || strings.Contains(path, "%20") || strings.Contains(path, " ") {
		return request.Source{}, false
	}
	from, err := request.CopySource(strings.ReplaceAll(path, "+", "%20") + header[len(path):])
	return from, err == nil
}
