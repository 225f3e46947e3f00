package xmlbody

import "io"

// ReadOnlyField reads a document that has at most one element. It returns the text of that element, or nil if it is missing.
func ReadOnlyField(r io.Reader, rootName, field string) (text *string, _ error) {
	root, err := decode(r, config(rootName))
	if err == nil {
		err = root.each(fields{field: func(e *element) error { text = new(e.trimmed()); return nil }})
	}
	return text, err
}

// AppendNested appends a document that has nothing but one element inside the other, and text in the last. Without text it is the empty
// document of the first name. That is how most configurations look that nobody has set.
func AppendNested(dst []byte, text string, names ...string) []byte {
	w := root(dst, names[0])
	if text != "" {
		for _, name := range names[1:] {
			w.open(name)
		}
		w.text = appendText(w.text, text)
		for i := len(names) - 1; i > 0; i-- {
			w.close(names[i])
		}
	}
	w.close(names[0])
	return w.text
}
