package importer

import (
	"context"
	"encoding/xml"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"weed/filer/objects"
	"weed/internal/bucket/sse"
	"weed/s3/checksum"
)

// etagForm is an MD5, or the MD5 of the MD5s of some parts.
var etagForm = regexp.MustCompile(`^[0-9a-f]{32}(?:-([1-9][0-9]{0,4}))?$`)

// partsOf returns the number of parts that the ETag of a version tells, or 0.
func partsOf(v *version) int {
	if found := etagForm.FindStringSubmatch(v.ETag); found != nil {
		if n, _ := strconv.Atoi(found[1]); n <= objects.MaxParts {
			return n
		}
	}
	return 0
}

// hasDigestAsETag reports whether a content that does not match the ETag is damaged. Servers differ in the ETags of encrypted objects.
func hasDigestAsETag(v *version) bool {
	return v.Encryption.Mode == sse.None && etagForm.MatchString(v.ETag) && strings.Contains(v.ETag, "-") == (len(v.Layout) > 0)
}

// layout returns the parts of a version. It returns none for a version that came as a whole, and if the source does not tell them.
func (b *bucket) layout(ctx context.Context, v *version) ([]objects.Part, error) {
	n := partsOf(v)
	if n == 0 {
		return nil, nil
	}
	parts, err := b.attributes(ctx, v, n)
	if err != nil && !isRefusal(err) {
		return nil, err
	}
	if len(parts) == n && !addUp(parts, v.Size) {
		// MinIO tells the stored sizes of an encrypted object. Its encryption adds 32 bytes to each 64 KiB.
		for i := range parts {
			parts[i].Size -= 32 * ((parts[i].Size + 64<<10 + 31) / (64<<10 + 32))
		}
	}
	if len(parts) == n && addUp(parts, v.Size) {
		return parts, nil
	}
	if len(parts) != n {
		parts = make([]objects.Part, n)
		for i := range parts {
			parts[i].Number = i + 1
		}
	}
	for i := range parts {
		r := b.request(http.MethodHead, v.Key, v.Version())
		set((*map[string][]string)(&r.Query), "partNumber", []string{strconv.Itoa(i + 1)})
		response, err := b.Source.open(ctx, r)
		if isRefusal(err) {
			return nil, nil
		} else if err != nil {
			return nil, err
		}
		_ = response.Body.Close()
		if parts[i].Size = response.ContentLength; response.Header.Get("X-Amz-Mp-Parts-Count") != strconv.Itoa(n) {
			return nil, nil
		}
	}
	if !addUp(parts, v.Size) {
		return nil, nil
	}
	return parts, nil
}

func addUp(parts []objects.Part, size int64) bool {
	for i := range parts {
		if size -= parts[i].Size; parts[i].Size < 0 || size < 0 {
			return false
		}
	}
	return size == 0
}

// attributes asks GetObjectAttributes for n parts. It goes by that number, because MinIO may call a complete list truncated.
func (b *bucket) attributes(ctx context.Context, v *version, n int) (parts []objects.Part, _ error) {
	for after := 0; len(parts) < n; {
		r := b.request(http.MethodGet, v.Key, v.Version())
		r.Query = withParameter(r.Query, "attributes")
		r.Header.Set("X-Amz-Object-Attributes", "ObjectParts")
		r.Header.Set("X-Amz-Part-Number-Marker", strconv.Itoa(after))
		r.Header.Set("Range", "bytes=0-0") // a server without this operation would send the content
		var document struct {
			Parts []struct {
				PartNumber int
				Size       int64
				Sums       []struct {
					XMLName xml.Name
					Value   string `xml:",chardata"`
				} `xml:",any"`
			} `xml:"ObjectParts>Part"`
		}
		body, err := b.Source.document(ctx, r)
		if err != nil || xml.Unmarshal(body, &document) != nil || len(document.Parts) == 0 {
			return nil, err
		}
		for _, p := range document.Parts {
			if p.PartNumber <= after || p.PartNumber > objects.MaxParts {
				return nil, nil
			}
			part := objects.Part{Number: p.PartNumber, Object: objects.Object{Size: p.Size}}
			for _, sum := range p.Sums {
				name, isSum := strings.CutPrefix(sum.XMLName.Local, "Checksum")
				if a, err := checksum.ByName(name); isSum && err == nil && sum.Value != "" {
					part.Checksums = append(part.Checksums, objects.Checksum{Algorithm: a.Name(), Value: sum.Value})
				}
			}
			parts, after = append(parts, part), p.PartNumber
		}
	}
	return parts, nil
}
