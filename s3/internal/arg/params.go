package arg

import (
	"errors"
	"strconv"
	"strings"
	"time"

	"weed/filer/objects"
	"weed/s3/request"
	"weed/s3/s3err"
)

// MaxListed is the most entries on a page of objects, versions, uploads or parts.
const MaxListed = 1000

// TimeParam names the time of a rewind or a dry run.
const TimeParam = "x-time"

// VersionID returns the version that a request names, or "".
func VersionID(params request.Query) string { return params.Get("versionId") }

// UploadID returns a copy of the upload's id: stores may keep it, and the request's buffer is reused.
func UploadID(params request.Query) string { return strings.Clone(params.Get("uploadId")) }

// PartNumber reads the number of a part.
func PartNumber(params request.Query) (int, error) {
	n, err := strconv.Atoi(params.Get("partNumber"))
	if err != nil || n < 1 || n > objects.MaxParts {
		return 0, s3err.InvalidArgument.Because("Part number must be an integer between 1 and 10000, inclusive.").
			With("ArgumentName", "partNumber").With("ArgumentValue", params.Get("partNumber"))
	}
	return n, nil
}

// Number reads a numeric parameter, and caps it at most. Without the parameter it returns missing.
func Number(params request.Query, name string, most, missing int) (int, error) {
	value, found := params.Lookup(name)
	if !found || value == "" {
		return missing, nil
	}
	n, err := strconv.Atoi(value)
	if errors.Is(err, strconv.ErrRange) && value[0] != '-' {
		n, err = most, nil
	}
	if err != nil || n < 0 {
		return 0, s3err.InvalidArgument.Because("Argument %s must be an integer between 0 and %d", name, 1<<31-1).
			With("ArgumentName", name).With("ArgumentValue", value)
	}
	return min(n, most), nil
}

// EncodesURL reports whether a listing is to percent-encode its keys.
func EncodesURL(params request.Query) (bool, error) {
	switch kind := params.Get("encoding-type"); kind {
	case "":
		return false, nil
	case "url":
		return true, nil
	default:
		return false, s3err.InvalidArgument.Because("Invalid Encoding Method specified in Request").
			With("ArgumentName", "encoding-type").With("ArgumentValue", kind)
	}
}

// Time reads TimeParam.
func Time(params request.Query) (time.Time, error) {
	t, err := time.Parse(time.RFC3339, params.Get(TimeParam))
	if err != nil || t.Year() < 1970 || t.Year() > 2200 {
		return t, Invalid(TimeParam, TimeParam+" is a time like 2030-01-01T00:00:00Z, from the year 1970 to 2200")
	}
	return t, nil
}
