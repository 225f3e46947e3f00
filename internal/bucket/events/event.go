package events

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"time"

	"weed/internal/security/secret"
)

// Lifecycle is the principal and the address of the events of lifecycle rules, as in AWS.
const Lifecycle = "s3.amazonaws.com"

// Event is what a queue keeps, as JSON with short names.
type Event struct {
	Name      Name   `json:"n"`
	UnixMilli int64  `json:"t"`
	Rule      string `json:"r"`
	Bucket    string `json:"b"`
	Owner     string `json:"o,omitempty"` // of the bucket
	Region    string `json:"g,omitempty"`
	Key       string `json:"k"` // see EncodeKey
	Size      int64  `json:"s,omitempty"`
	ETag      string `json:"e,omitempty"`
	Sealed    []byte `json:"x,omitempty"` // in place of ETag: see SealETag
	VersionID string `json:"v,omitempty"`
	Who       string `json:"w,omitempty"`
	Address   string `json:"a,omitempty"`
	Request   string `json:"q,omitempty"`
}

// EncodeKey encodes a key as AWS does in events: like the value of a form, but with its slashes.
func EncodeKey(key string) string { return strings.ReplaceAll(url.QueryEscape(key), "%2F", "/") }

// Encode returns the stored form.
func (e *Event) Encode() []byte {
	text, _ := json.Marshal(e) // strings and numbers always encode
	return text
}

// Decode is the inverse of Encode.
func Decode(text []byte) (e Event, err error) {
	if err = json.Unmarshal(text, &e); err != nil {
		err = fmt.Errorf("a stored event is damaged: %w", err)
	}
	return e, err
}

// etagPurpose is a part of the format of events.
const etagPurpose = "event etag"

// SealETag hides the ETag of an encrypted object, because that is a hash of its content. Without a secret the ETag is left out.
func (e *Event) SealETag(s *secret.Secret) {
	if s != nil {
		e.Sealed = s.Seal(etagPurpose, []byte(e.ETag), []byte(e.Key))
	}
	e.ETag = ""
}

// OpenETag undoes SealETag. An event that has outlived its secret is still worth sending, without the ETag.
func (e *Event) OpenETag(s *secret.Secret) {
	if e.Sealed != nil && s != nil {
		etag, _ := s.Open(etagPurpose, e.Sealed, []byte(e.Key))
		e.ETag = string(etag)
	}
}

// Time returns when the change was made.
func (e *Event) Time() time.Time { return time.UnixMilli(e.UnixMilli).UTC() }

const timeLayout = "2006-01-02T15:04:05.000Z"

type principal struct {
	ID string `json:"principalId"`
}

// record has the fields of AWS, in their order.
type record struct {
	Version string    `json:"eventVersion"`
	Source  string    `json:"eventSource"`
	Region  string    `json:"awsRegion"`
	Time    string    `json:"eventTime"`
	Name    Name      `json:"eventName"`
	User    principal `json:"userIdentity"`
	Request struct {
		Address string `json:"sourceIPAddress"`
	} `json:"requestParameters"`
	Response struct {
		Request string `json:"x-amz-request-id"`
		Host    string `json:"x-amz-id-2"`
	} `json:"responseElements"`
	S3 struct {
		Version string `json:"s3SchemaVersion"`
		Rule    string `json:"configurationId"`
		Bucket  struct {
			Name  string    `json:"name"`
			Owner principal `json:"ownerIdentity"`
			ARN   string    `json:"arn"`
		} `json:"bucket"`
		Object struct {
			Key       string `json:"key"`
			Size      *int64 `json:"size,omitempty"`
			ETag      string `json:"eTag,omitempty"`
			VersionID string `json:"versionId,omitempty"`
			Sequencer string `json:"sequencer"`
		} `json:"object"`
	} `json:"s3"`
}

// Message returns the body of a webhook. id is the event's place in its queue, which orders the events of one key.
func (e *Event) Message(id uint64) []byte {
	r := record{Version: "2.3", Source: "aws:s3", Region: cmp.Or(e.Region, "us-east-1"), Time: e.Time().Format(timeLayout), Name: e.Name, User: principal{e.Who}}
	if e.Name.Creates() || e.Name == Delete || e.Name == Marker { // AWS has kept the version of its older events
		r.Version = "2.1"
	}
	r.Request.Address, r.Response.Request, r.Response.Host = e.Address, e.Request, e.Request
	r.S3.Version, r.S3.Rule = "1.0", e.Rule
	r.S3.Bucket.Name, r.S3.Bucket.Owner.ID, r.S3.Bucket.ARN = e.Bucket, e.Owner, "arn:aws:s3:::"+e.Bucket
	o := &r.S3.Object
	if o.Key, o.ETag, o.VersionID, o.Sequencer = e.Key, e.ETag, e.VersionID, fmt.Sprintf("%018X", id); e.Name.Creates() {
		o.Size = &e.Size
	}
	plainKey, _ := url.QueryUnescape(e.Key) // this package has escaped it
	// Receivers that were written for MinIO read the first two fields.
	text, _ := json.Marshal(struct {
		EventName, Key string
		Records        []record
	}{"s3:" + string(e.Name), e.Bucket + "/" + plainKey, []record{r}}) // strings and numbers always encode
	return text
}

// TestMessage returns the message with which AWS tries a destination.
func TestMessage(now time.Time, request string) []byte {
	text, _ := json.Marshal(struct{ Service, Event, Time, Bucket, RequestId, HostId string }{ // the names of AWS
		"Amazon S3", "s3:TestEvent", now.UTC().Format(timeLayout), "", request, request})
	return text
}
