package reply

import (
	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/checksum"
	"weed/s3/xmlbody"
)

// Owner returns an account as documents show it.
func Owner(account string) xmlbody.Owner {
	return xmlbody.Owner{ID: account, DisplayName: access.NameOf(account)}
}

// Checksum returns an object's checksum as documents show it.
func Checksum(o *objects.Object) xmlbody.Checksum {
	if len(o.Checksums) == 0 {
		return xmlbody.Checksum{}
	}
	sum := o.Checksums[0]
	a, _ := checksum.ByName(sum.Algorithm) // 0 for one that a later release has written
	kind := checksum.FullObject
	if sum.Composite {
		kind = checksum.Composite
	}
	return xmlbody.Checksum{Algorithm: a, Type: kind, Text: sum.Value}
}

// Part returns a part as documents show it.
func Part(p *objects.Part) xmlbody.Part {
	sum := Checksum(&p.Object)
	sum.Type = ""
	return xmlbody.Part{Number: p.Number, Modified: p.Modified, ETag: p.ETag, Size: p.Size, Checksum: sum}
}
