// Package unpack bounds the memory that another party's bytes take once they are decoded.
//
// A limit on the bytes is not enough, because one byte can stand for an empty element of hundreds of bytes. So the elements are counted
// before any of them is created.
package unpack

import (
	"bytes"
	"errors"
	"fmt"
)

// ErrTooLarge says that a document or a message exceeds a limit.
var ErrTooLarge = errors.New("it is too large")

// CheckJSON refuses a text that has more than maxValues values in its arrays and objects. It counts only the first depth levels, because
// a json.RawMessage keeps deeper values as text. Errors: ErrTooLarge.
func CheckJSON(text []byte, depth, maxValues int) error {
	level, values, inString := 0, 0, false
	for i := 0; i < len(text) && values <= maxValues; i++ {
		switch c := text[i]; {
		case inString && c == '\\':
			i++
		case c == '"':
			inString = !inString
		case inString:
		case c == ']', c == '}':
			level--
		case c == '[', c == '{':
			level++
			fallthrough // each value follows a bracket or a comma
		case c == ',':
			if level <= depth {
				values++
			}
		}
	}
	if values > maxValues {
		return fmt.Errorf("%w: it has more than %d values", ErrTooLarge, maxValues)
	}
	return nil
}

// maxXMLMarks is far more than a listing of a thousand versions has with all their metadata.
const maxXMLMarks = 400_000

// CheckXML refuses a response of an S3 server that has too many tags and attributes. Errors: ErrTooLarge.
func CheckXML(text []byte) error {
	if bytes.Count(text, []byte("<"))+bytes.Count(text, []byte("=")) > maxXMLMarks {
		return fmt.Errorf("%w: it has more than %d tags and attributes", ErrTooLarge, maxXMLMarks)
	}
	return nil
}
