package xmlbody

import (
	"time"

	"weed/s3/checksum"
	"weed/s3/cors"
)

// An Owner is who a bucket, an object or an upload belongs to.
type Owner struct{ ID, DisplayName string }

func (w *writer) owner(name string, o Owner) {
	if o.ID == "" {
		return
	}
	w.open(name)
	w.str("ID", o.ID)
	w.optional("DisplayName", o.DisplayName)
	w.close(name)
}

// A Checksum is one that is stored. Without an algorithm there is none.
type Checksum struct {
	Algorithm checksum.Algorithm
	Type      checksum.Type
	Text      string
}

func (w *writer) checksum(c Checksum) {
	if c.Algorithm != 0 {
		w.str(c.Algorithm.Element(), c.Text)
		w.optional("ChecksumType", string(c.Type))
	}
}

// Buckets is the answer to ListBuckets.
type Buckets struct {
	Owner  Owner
	List   []Bucket
	Prefix string
	Next   string // continuation token, or ""
}

// A Bucket is one of them.
type Bucket struct {
	Name    string
	Created time.Time
	Region  string
}

// AppendXML appends the answer.
func (b *Buckets) AppendXML(dst []byte) []byte {
	w := root(dst, "ListAllMyBucketsResult")
	w.owner("Owner", b.Owner)
	w.open("Buckets")
	for _, one := range b.List {
		w.open("Bucket")
		w.str("Name", one.Name)
		w.time("CreationDate", one.Created)
		w.optional("BucketRegion", one.Region)
		w.close("Bucket")
	}
	w.close("Buckets")
	w.optional("Prefix", b.Prefix)
	w.optional("ContinuationToken", b.Next)
	w.close("ListAllMyBucketsResult")
	return w.text
}

// AppendLocation appends the answer to GetBucketLocation. That of us-east-1 is empty.
func AppendLocation(dst []byte, region string) []byte {
	w := root(dst, "LocationConstraint")
	if region != "us-east-1" {
		w.text = appendText(w.text, region)
	}
	w.close("LocationConstraint")
	return w.text
}

// AppendTagging appends the tags of a bucket or an object.
func AppendTagging(dst []byte, tags []Tag) []byte {
	w := root(dst, "Tagging")
	w.tags("TagSet", tags)
	w.close("Tagging")
	return w.text
}

func (w *writer) tags(list string, tags []Tag) {
	w.open(list)
	for _, t := range tags {
		w.open("Tag")
		w.str("Key", t.Key)
		w.str("Value", t.Value)
		w.close("Tag")
	}
	w.close(list)
}

// AppendCORS appends the rules of a bucket.
func AppendCORS(dst []byte, rules []cors.Rule) []byte {
	w := root(dst, "CORSConfiguration")
	for i := range rules {
		r := &rules[i]
		w.open("CORSRule")
		w.optional("ID", r.ID)
		for _, list := range []struct {
			name   string
			values []string
		}{{"AllowedHeader", r.Headers}, {"AllowedMethod", r.Methods}, {"AllowedOrigin", r.Origins}, {"ExposeHeader", r.Expose}} {
			for _, v := range list.values {
				w.str(list.name, v)
			}
		}
		if r.MaxAgeSeconds != 0 || r.ZeroMaxAge {
			w.num("MaxAgeSeconds", int64(r.MaxAgeSeconds))
		}
		w.close("CORSRule")
	}
	w.close("CORSConfiguration")
	return w.text
}
