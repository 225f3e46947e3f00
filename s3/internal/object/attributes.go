package object

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/reply"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// getObjectAttributes responds with the attributes that x-amz-object-attributes names.
func (h *Handlers) getObjectAttributes(c *call.Request) error {
	names, err := attributesWanted(c)
	if err != nil {
		return err
	}
	o, err := h.head(c)
	if err != nil {
		return h.hide(c, o, err)
	}
	if err := c.Unlock(o, &arg.OwnKey); err != nil {
		return err
	}
	c.ShowVersion(o)
	var answer xmlbody.Attributes
	for _, name := range names {
		switch name {
		case "ETag":
			answer.ETag = o.ETag
		case "Checksum":
			answer.Checksum = reply.Checksum(o)
		case "StorageClass":
			answer.StorageClass = cmp.Or(o.StorageClass, arg.StandardClass)
		case "ObjectSize":
			answer.Size = &o.Size
		case "ObjectParts":
			if o.Parts == 0 {
				continue
			}
			p := &xmlbody.ObjectParts{Total: o.Parts, Max: arg.MaxListed}
			if p.Max, p.Marker, err = partsWanted(c); err != nil {
				return err
			}
			parts, err := h.Buckets.PartsOf(c.Ctx, c.Bucket, o, p.Marker, p.Max)
			if err != nil {
				return err
			}
			for i := range parts {
				p.List = append(p.List, reply.Part(&parts[i]))
				p.Next = parts[i].Number
			}
			p.Truncated = p.Next < o.Parts && len(parts) > 0
			answer.Parts = p
		}
	}
	c.Reply.SetTime("Last-Modified", o.Modified)
	return c.Reply.XML(answer.AppendXML(nil))
}

// attributesWanted returns the names that the header lists.
func attributesWanted(c *call.Request) (names []string, err error) {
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
func partsWanted(c *call.Request) (most, after int, err error) {
	most = arg.MaxListed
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
	return min(most, arg.MaxListed), after, nil
}
