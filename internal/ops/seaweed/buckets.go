package seaweed

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"strings"

	"github.com/zeebo/xxh3"
	"google.golang.org/protobuf/encoding/protowire"

	"weed/internal/http/field"
	"weed/internal/wire"
)

// SeaweedFS keeps a bucket as a directory, and what S3 knows besides among the tags of its entries. The versions of KEY are files in
// the directory KEY.versions, which names the latest.
const (
	bucketsDir  = "/buckets"
	versionsDir = ".versions"
	asideDir    = "/lost+found"
	latestTag   = "Seaweed-X-Amz-Latest-Version-File-Name"
)

var bucketName = regexp.MustCompile(`^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$`)

// inBucket returns where an entry lies. The bucket is "" if it is in none, and the key is "" for the bucket itself.
func (e *entry) inBucket() (bucket, key string) {
	rest, below := strings.CutPrefix(e.path(), bucketsDir+"/")
	bucket, key, _ = strings.Cut(rest, "/")
	if !below || !bucketName.MatchString(bucket) || strings.Contains(bucket, "..") || key == "" && !e.mode.IsDir() {
		return "", ""
	}
	return bucket, key
}

// noteBucket is the first pass: it writes buckets, which must come before their objects, and notes the latest versions. Hashes
// stand for the names, so that a key with versions takes some 50 bytes.
func (c *converter) noteBucket(ctx context.Context, e *entry) error {
	bucket, key := e.inBucket()
	if latest := e.tags[latestTag]; bucket != "" && len(latest) > 0 {
		c.latest[xxh3.HashString128(e.path())] = xxh3.Hash(latest)
	}
	if bucket == "" || key != "" {
		return nil
	}
	l, err := c.line(ctx, e)
	if err != nil {
		return err
	}
	c.report.Buckets++
	l.S3, l.Extended = &wire.Imported{Bucket: bucket, Owner: string(e.tags["s3-identity-id"]), Settings: c.settings(e)}, nil
	return c.lines.Encode(l)
}

// denyAll takes the place of a policy that denies something and can't be evaluated here. An admin of the bucket can replace it.
const denyAll = `{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:*","Resource":["arn:aws:s3:::%[1]s","arn:aws:s3:::%[1]s/*"]}]}`

// settings returns those of a bucket, and reports what has no place here.
func (c *converter) settings(e *entry) map[string]string {
	settings := map[string]string{}
	if policy := e.tags["s3-bucket-policy"]; len(policy) > 0 {
		switch err := c.CheckPolicy(policy, e.name); {
		case err == nil:
			settings["policy"] = string(policy)
		case strings.Contains(string(policy), "Deny"):
			settings["policy"] = fmt.Sprintf(denyAll, e.name)
			c.refuse(e, "the bucket denies everything until it gets a new policy: "+err.Error())
		default:
			c.refuse(e, "the bucket is imported without its policy: "+err.Error())
		}
	}
	for _, lost := range [][2]string{{"s3-bucket-lifecycle-configuration-xml", "its lifecycle rules"}, {"Seaweed-X-Amz-Versioning", "versioning"},
		{"Seaweed-X-Amz-Object-Lock-Enabled", "object lock"}} {
		if len(e.tags[lost[0]]) > 0 {
			c.refuse(e, "the bucket is imported without "+lost[1])
		}
	}
	lists := map[string][]any{}
	err := each(e.content, func(field protowire.Number, _ uint64, data []byte) error {
		switch field {
		case 1:
			texts, _, err := fieldsOf(data)
			lists["tags"] = append(lists["tags"], map[string]string{"Key": strings.Join(texts[1], ""), "Value": strings.Join(texts[2], "")})
			return err
		case 2:
			return each(data, func(_ protowire.Number, _ uint64, rule []byte) error {
				texts, numbers, err := fieldsOf(rule)
				lists["cors"] = append(lists["cors"], map[string]any{"headers": texts[1], "methods": texts[2], "origins": texts[3], "expose": texts[4],
					"maxAgeSeconds": int32(numbers[5]), "id": strings.Join(texts[6], "")})
				return err
			})
		case 3:
			c.refuse(e, "the bucket is imported without encryption")
		}
		return nil
	})
	if err != nil {
		c.refuse(e, "the bucket is imported without its tags and CORS rules: "+err.Error())
		return settings
	}
	for name, list := range lists {
		text, _ := json.Marshal(list) // of texts and numbers
		settings[name] = string(text)
	}
	return settings
}

// fieldsOf reads a message of texts and numbers.
func fieldsOf(message []byte) (texts map[protowire.Number][]string, numbers map[protowire.Number]uint64, err error) {
	texts, numbers = map[protowire.Number][]string{}, map[protowire.Number]uint64{}
	return texts, numbers, each(message, func(field protowire.Number, value uint64, data []byte) error {
		texts[field], numbers[field] = append(texts[field], string(data)), value
		return nil
	})
}

// object returns the line of an entry in a bucket, nil if it stands for nothing that a client of S3 can read.
func (c *converter) object(ctx context.Context, e *entry, bucket, key string) (*line, error) {
	_, older := c.latest[xxh3.HashString128(e.path()+versionsDir)]
	switch {
	case key == "", strings.HasPrefix(key+"/", ".uploads/"), string(e.tags["Seaweed-X-Amz-Delete-Marker"]) == "true", e.mode.IsDir() && e.mime == "":
		return nil, nil
	case e.mode.IsDir(): // a client has put it
		key, e.mode, older = key+"/", e.mode.Perm(), false
	case strings.HasSuffix(e.dir, versionsDir) && len(e.tags["Seaweed-X-Amz-Version-Id"]) > 0:
		older = c.latest[xxh3.HashString128(e.dir)] != xxh3.HashString(e.name)
		key = strings.TrimSuffix(key, versionsDir+"/"+e.name)
	}
	o := &wire.Imported{Bucket: bucket, Key: key, Owner: string(e.tags["Seaweed-X-Amz-Owner"]), ETag: strings.Trim(string(e.tags["Seaweed-X-Amz-ETag"]), `"`),
		Headers: map[string]string{"Content-Type": cmp.Or(e.mime, "application/octet-stream")}, Metadata: map[string]string{}, Tags: map[string]string{}}
	for name, value := range e.tags {
		lower := strings.ToLower(name)
		if strings.HasPrefix(lower, "x-seaweedfs-sse") || strings.HasPrefix(lower, "x-amz-server-side-encryption") {
			return nil, &refusal{"its content is encrypted"}
		} else if rest, ok := strings.CutPrefix(lower, "x-amz-meta-"); ok {
			o.Metadata[rest] = string(value)
		} else if rest, ok := strings.CutPrefix(name, "X-Amz-Tagging-"); ok {
			o.Tags[rest] = string(value)
		} else if storedFields[name] {
			o.Headers[name] = string(value)
		}
	}
	// The filer refuses an object with something that can't be a header. The object matters more than such a field.
	invalid := func(name, value string) bool { return !field.Valid(name, value) }
	maps.DeleteFunc(o.Headers, invalid)
	maps.DeleteFunc(o.Metadata, invalid)
	l, err := c.line(ctx, e)
	switch {
	case err != nil:
	case older || l.Expires != 0: // objects have neither versions nor a time to live
		c.report.Aside++
		l.FullPath, l.Extended = asideDir+l.FullPath, nil
	default:
		c.report.Objects++
		l.S3, l.Extended = o, nil
	}
	return l, err
}

var storedFields = map[string]bool{"Cache-Control": true, "Content-Disposition": true, "Content-Encoding": true, "Content-Language": true, "Expires": true}
