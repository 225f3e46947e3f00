package xmlbody

import "io"

// ReadTagResource reads TagResourceRequest of S3 Control.
func ReadTagResource(r io.Reader) ([]Tag, error) {
	root, err := decode(r, config("TagResourceRequest"))
	if err != nil {
		return nil, err
	}
	if len(root.children) != 1 || root.children[0].name != "Tags" {
		return nil, invalid("TagResourceRequest has one Tags")
	}
	return readTagSet(&root.children[0], MaxBucketTags)
}

// AppendResourceTags appends the response to ListTagsForResource of S3 Control.
func AppendResourceTags(dst []byte, tags []Tag) []byte {
	w := &writer{text: append(dst, header+`<ListTagsForResourceResult xmlns="http://awss3control.amazonaws.com/doc/2018-08-20/">`...)}
	w.tags("Tags", tags)
	w.close("ListTagsForResourceResult")
	return w.text
}
