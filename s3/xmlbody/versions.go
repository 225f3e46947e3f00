package xmlbody

import (
	"cmp"
	"io"
	"strconv"

	"weed/s3/s3err"
)

// Versions is the answer to ListObjectVersions.
type Versions struct {
	Bucket, Prefix, Delimiter string
	KeyMarker, VersionMarker  string
	NextKey                   string // when Truncated
	NextVersion               string // when Truncated; "" is null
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
		w.str("NextVersionIdMarker", cmp.Or(v.NextVersion, "null"))
	}
	w.num("MaxKeys", int64(v.MaxKeys))
	w.optionalKey("Delimiter", v.Delimiter)
	w.encoding()
	w.truncated(v.Truncated)
	for i := range v.Objects {
		w.version(&v.Objects[i])
	}
	w.prefixes(v.Prefixes)
	w.close("ListVersionsResult")
	return w.text
}

func (w *writer) version(o *Object) {
	id := func() {
		w.str("VersionId", cmp.Or(o.VersionID, "null"))
		w.str("IsLatest", strconv.FormatBool(!o.Noncurrent))
	}
	if !o.DeleteMarker {
		w.open("Version")
		w.entry(o, id)
		w.close("Version")
		return
	}
	w.open("DeleteMarker")
	w.key("Key", o.Key)
	id()
	w.time("LastModified", o.Modified)
	w.owner("Owner", o.Owner)
	w.close("DeleteMarker")
}

// ReadVersioning reads VersioningConfiguration, and returns Enabled or Suspended.
func ReadVersioning(r io.Reader) (status string, err error) {
	v, err := ReadVersioningConfig(r)
	return v.Status, err
}

// A VersioningConfig is a VersioningConfiguration.
type VersioningConfig struct {
	Status       string // Enabled or Suspended; "" if versioning was never set
	MFADeleteOff bool   // the document has MfaDelete with the value Disabled
}

// AppendXML appends the response to GetBucketVersioning.
func (v VersioningConfig) AppendXML(dst []byte) []byte {
	w := root(dst, "VersioningConfiguration")
	if w.optional("Status", v.Status); v.MFADeleteOff {
		w.str("MfaDelete", "Disabled")
	}
	w.close("VersioningConfiguration")
	return w.text
}

// ReadVersioningConfig is ReadVersioning for the whole document.
func ReadVersioningConfig(r io.Reader) (v VersioningConfig, err error) {
	root, err := decode(r, config("VersioningConfiguration"))
	if err != nil {
		return v, err
	}
	err = root.each(fields{
		"Status": text(&v.Status),
		"MfaDelete": func(e *element) error {
			if e.trimmed() == "Enabled" {
				return s3err.NotImplemented.Because("MFA delete is not implemented: object lock protects versions")
			}
			v.MFADeleteOff = e.trimmed() == "Disabled"
			return nil
		},
		// mc sends MinIO's ExcludeFolders even if it is false.
		"ExcludeFolders": onlyFalse,
	})
	if err == nil && v.Status != "Enabled" && v.Status != "Suspended" {
		err = s3err.MalformedXML.Detail("Status is Enabled or Suspended")
	}
	return v, err
}
