package xmlbody

// Versions is the answer to ListObjectVersions of a bucket without versions: each object is its only one, "null".
type Versions struct {
	Bucket, Prefix, Delimiter string
	KeyMarker, VersionMarker  string
	NextKey                   string // when Truncated
	MaxKeys                   int
	URL, Truncated            bool
	Objects                   []Object
	Prefixes                  []string
}

// AppendXML appends the answer.
func (v *Versions) AppendXML(dst []byte) []byte {
	w := root(dst, "ListVersionsResult")
	w.url = v.URL
	w.str("Name", v.Bucket)
	w.key("Prefix", v.Prefix)
	w.key("KeyMarker", v.KeyMarker)
	w.str("VersionIdMarker", v.VersionMarker)
	if v.Truncated {
		w.key("NextKeyMarker", v.NextKey)
		w.str("NextVersionIdMarker", "null")
	}
	w.num("MaxKeys", int64(v.MaxKeys))
	w.optionalKey("Delimiter", v.Delimiter)
	w.encoding()
	w.truncated(v.Truncated)
	for i := range v.Objects {
		w.open("Version")
		w.entry(&v.Objects[i], func() {
			w.str("VersionId", "null")
			w.str("IsLatest", "true")
		})
		w.close("Version")
	}
	w.prefixes(v.Prefixes)
	w.close("ListVersionsResult")
	return w.text
}
