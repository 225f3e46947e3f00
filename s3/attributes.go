package s3

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// getObjectAttributes answers with those that x-amz-object-attributes names.
func (c *call) getObjectAttributes() error {
	names, err := c.attributesWanted()
	if err != nil {
		return err
	}
	o, err := c.head()
	if err != nil {
		return c.hide(o, err)
	}
	if err := c.unlock(o, &ownKey); err != nil {
		return err
	}
	c.showVersion(o)
	var answer xmlbody.Attributes
	for _, name := range names {
		switch name {
		case "ETag":
			answer.ETag = o.ETag
		case "Checksum":
			answer.Checksum = checksumIn(o)
		case "StorageClass":
			answer.StorageClass = cmp.Or(o.StorageClass, standard)
		case "ObjectSize":
			answer.Size = &o.Size
		case "ObjectParts":
			if o.Parts == 0 {
				continue
			}
			p := &xmlbody.ObjectParts{Total: o.Parts, Max: maxListed}
			if p.Max, p.Marker, err = c.partsWanted(); err != nil {
				return err
			}
			parts, err := c.server.buckets.PartsOf(c.ctx, c.Bucket, o, p.Marker, p.Max)
			if err != nil {
				return err
			}
			for i := range parts {
				p.List = append(p.List, partOf(&parts[i]))
				p.Next = parts[i].Number
			}
			p.Truncated = p.Next < o.Parts && len(parts) > 0
			answer.Parts = p
		}
	}
	c.setTime("Last-Modified", o.Modified)
	return c.xml(answer.AppendXML(nil))
}

// attributesWanted returns the names that the header lists.
func (c *call) attributesWanted() (names []string, err error) {
	for name := range strings.SplitSeq(c.Get("x-amz-object-attributes"), ",") {
		if name = strings.TrimSpace(name); name == "" {
			continue
		}
		if !slices.Contains(attributes, name) {
			return nil, s3err.InvalidArgument.Because("Invalid attribute name specified.").With("ArgumentName", "x-amz-object-attributes").With("ArgumentValue", name)
		}
		names = append(names, name)
	}
	if len(names) == 0 {
		return nil, s3err.InvalidRequest.Because("The x-amz-object-attributes header specifying the attributes to be retrieved is either missing or empty")
	}
	return names, nil
}

var attributes = []string{"ETag", "Checksum", "ObjectParts", "StorageClass", "ObjectSize"}

// partsWanted reads which parts are asked for.
func (c *call) partsWanted() (most, after int, err error) {
	most = maxListed
	if text := c.Get("x-amz-max-parts"); text != "" {
		if most, err = strconv.Atoi(text); err != nil || most < 0 {
			return 0, 0, s3err.InvalidArgument.Because("Provided max-parts not an integer or within integer range").With("ArgumentName", "x-amz-max-parts")
		}
	}
	if text := c.Get("x-amz-part-number-marker"); text != "" {
		if after, err = strconv.Atoi(text); err != nil || after < 0 {
			return 0, 0, s3err.InvalidArgument.Because("Provided part-number-marker not an integer or within integer range").With("ArgumentName", "x-amz-part-number-marker")
		}
	}
	return min(most, maxListed), after, nil
}
