package read

import (
	"strconv"
	"strings"

	"weed/filer/objects"
	"weed/internal/http/httprange"
	"weed/s3/request"
	"weed/s3/s3err"
)

// A Selection says under which conditions a client wants an object, and which bytes of it.
type Selection struct {
	Conditions     Conditions
	Range, IfRange string
	Part           int // of a multipart upload, in place of a range; 0 for none
}

// SelectionOf reads a selection from the standard HTTP headers.
func SelectionOf(h *request.Head) Selection {
	return Selection{Conditions: ConditionsOf(h, ""), Range: h.Get("range"), IfRange: h.Get("if-range")}
}

// choose returns the bytes to send, and whether the response is a 206.
func (s *Selection) choose(o *objects.Object) (chosen httprange.Range, partial bool, err error) {
	if err := s.Conditions.Check(o); err != nil {
		return chosen, false, err
	}
	if s.Part > 0 {
		var found bool
		if chosen.Start, chosen.Length, found = o.PartAt(s.Part); !found {
			return chosen, false, s3err.InvalidPartNumber.With("PartNumberRequested", strconv.Itoa(s.Part)).With("ActualPartCount", strconv.Itoa(max(o.Parts, 1)))
		}
		return chosen, o.Size > 0, nil
	}
	// S3 sends the whole object if the header has blanks or several ranges.
	if s.Range != "" && s.isCurrent(o) && !strings.ContainsAny(s.Range, " \t,") {
		ranges, err := httprange.Parse([]byte(s.Range), o.Size)
		if err != nil {
			return chosen, false, s3err.InvalidRange.With("RangeRequested", s.Range).With("ActualObjectSize", strconv.FormatInt(o.Size, 10))
		}
		if len(ranges) == 1 {
			return ranges[0], true, nil
		}
	}
	return httprange.Range{Length: o.Size}, false, nil
}

// isCurrent reports whether If-Range is absent or names this object. If not, the client gets the whole object.
func (s *Selection) isCurrent(o *objects.Object) bool {
	date, isDate := httprange.ParseDate([]byte(s.IfRange))
	return s.IfRange == "" || strings.Trim(s.IfRange, `"`) == o.ETag || isDate && date == o.Modified.Unix()
}
