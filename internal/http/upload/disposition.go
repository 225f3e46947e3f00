package upload

import (
	"bytes"
	"fmt"
	"mime"
	"regexp"
)

// errUnclearFile is for a form in which no part has a file name, but a later part may be meant as the file. The first part, which
// would be stored, is then probably a text field.
var errUnclearFile = fmt.Errorf(`%w: a part has an empty file name or an invalid Content-Disposition: send the file with filename="NAME"`,
	ErrMalformed)

var (
	quotedString = regexp.MustCompile(`"(?:[^"\\]|\\.)*"`)
	// looseFileName matches a file name parameter. A quoted value ends at a quote that ends the parameter, so it may contain other
	// quotes. Any other value ends at a semicolon, and may begin with the charset and language of RFC 8187.
	looseFileName = regexp.MustCompile(`(?i)(?:^|[;,"\s])filename(?:\*[0-9*]*)?\s*=\s*(?:"(.*?)"\s*(?:;|$)|(?:[\w-]+'[\w-]*')?"?([^;]*))`)
)

// parseDisposition returns the file name of a Content-Disposition value. As in RFC 6266, filename* has priority over filename.
//
// Clients that build forms by hand often omit quotes or escapes. Their file must not be mistaken for a text field, so the name is
// also recovered from an invalid value. unclear reports that there is no name, but that the part may still be a file.
func parseDisposition(v []byte) (fileName []byte, unclear bool) {
	if len(v) == 0 {
		return nil, false
	}
	_, params, err := mime.ParseMediaType(string(v))
	if err == nil && params["filename"] != "" {
		return []byte(params["filename"]), false
	}
	if err == nil { // the parser silently drops a filename* that it can't decode
		v = quotedString.ReplaceAll(v, []byte(`""`))
	}
	match := looseFileName.FindSubmatch(v)
	if match == nil {
		return nil, err != nil
	}
	if fileName = match[1]; fileName == nil {
		fileName = bytes.TrimSpace(match[2])
	}
	return fileName, len(fileName) == 0
}

// fileSearch follows the parts of a form, to decide whether the first part may stand in for a file.
type fileSearch struct {
	parts   int
	found   bool // a part has a file name
	unclear bool // a part after the first may be a file
}

func (s *fileSearch) add(h *partHeader) {
	s.found = s.found || len(h.fileName) > 0
	s.unclear = s.unclear || s.parts > 0 && h.unclear
	s.parts++
}

// check is called after the last part.
func (s *fileSearch) check() error {
	if s.unclear && !s.found {
		return errUnclearFile
	}
	return nil
}
