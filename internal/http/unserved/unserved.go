// Package unserved lists the parameters and headers of SeaweedFS and MinIO that weed refuses.
//
// A client that sends one counts on its effect. If weed ignored it, the client would get a success with a wrong result. So such a request
// is refused by name, before anything has changed. Everything else is obeyed or ignored: docs/reference/compatibility.md says which.
package unserved

import (
	"errors"
	"fmt"
	"strconv"
)

// ErrParameter says that a request asks for something that this store does not do.
var ErrParameter = errors.New("not supported here")

// Request is a kind of request.
type Request uint16

// The kinds, as bits. A request may be of several kinds.
const (
	FilerRead   Request = 1 << iota // GET and HEAD of a path
	FilerWrite                      // PUT and POST of a path
	FilerCopy                       // such a write with cp.from
	FilerDelete                     // DELETE of a path
	Assign                          // /dir/assign, /submit and /vol/grow of a master
	BlobGet                         // GET and HEAD of a fid
	BlobPut                         // PUT and POST of a fid
	BlobDelete                      // DELETE of a fid
	S3                              // any request to a gateway
	S3Put                           // PutObject
	S3List                          // ListObjects
	S3InArchive                     // a request whose key or prefix leads into a ZIP file
)

// Parameter is a query parameter or a header that is refused.
type Parameter struct {
	Name   string // of a header: a name that ends in a hyphen stands for all names that begin with it
	Header bool
	On     Request
	// Asks reports whether a value asks for something. With other values the parameter is ignored.
	Asks func(value string) bool
	Hint string // what to do instead
}

func param(name string, on Request, asks func(string) bool, hint string) Parameter {
	return Parameter{Name: name, On: on, Asks: asks, Hint: hint}
}

func header(name string, on Request, asks func(string) bool, hint string) Parameter {
	return Parameter{Name: name, Header: true, On: on, Asks: asks, Hint: hint}
}

const (
	noCrop        = "pictures are not cropped at coordinates. mode=fill crops around the center"
	noReplication = "weed is no target for MinIO's replication. weed import copies buckets with their times and ETags"
)

// Parameters is the whole list.
var Parameters = []Parameter{
	param("skipChunkDeletion", FilerDelete, switchedOn, "deleting a file deletes its content. To keep the content, copy or move the file first"),
	param("saveInside", FilerWrite, switchedOn, "content is kept on volume servers, never in the tree"),
	param("extract", FilerWrite, is("true"), "archives are not unpacked. weed filer.copy uploads a directory"),
	param("dataOnly", FilerCopy, switchedOn, "a copy has the attributes of its source"),
	param("proxyChunkId", FilerRead|FilerWrite|FilerDelete, isSet, "a filer does not forward requests for blobs. Ask a volume server, or a master"),
	header("X-Seaweedfs-Destination", FilerWrite, isSet, "the rule of the request's own path applies. Give collection, replication and ttl instead"),
	param("disk", FilerWrite|Assign, otherThan("hdd"), "volumes have no disk types. Name a server with dataNode instead"),
	param("preallocate", Assign, otherThan("0"), "volumes grow as they are filled"),
	param("memoryMapMaxSizeMb", Assign, otherThan("0"), "volumes are not kept in memory"),
	param("writableVolumeCount", Assign, otherThan("0"), "create volumes with /vol/grow instead"),
	param("type", BlobPut|BlobDelete, is("replicate"), "every change goes to all copies, never to one alone"),
	param("op", BlobPut, is("append"), "a blob is stored as a whole. A filer appends to files"),
	param("offset", BlobPut, otherThan("0"), "a blob is stored as a whole. A filer writes parts of files"),
	param("ts", BlobDelete, otherThan("0"), "a blob is deleted now"),
	// SeaweedFS crops only if both of these are given, whatever crop_x1 and crop_y1 are.
	param("crop_x2", BlobGet, otherThan("0"), noCrop),
	param("crop_y2", BlobGet, otherThan("0"), noCrop),

	header("X-Amz-Meta-Snowball-Auto-Extract", S3Put, is("true"), "archives are not unpacked. Upload the objects one by one"),
	header("X-Minio-Extract", S3InArchive, is("true"), "weed does not read inside ZIP files. Download the archive"),
	header("X-Minio-Fanout-List", S3, isSet, "a form stores one object. Upload it once, and copy it"),
	header("X-Minio-Meta-", S3, isSet, "user metadata begins with x-amz-meta-"),
	header("X-Minio-Source-Mtime", S3, isSet, noReplication),
	header("X-Minio-Source-Etag", S3, isSet, noReplication),
	header("X-Minio-Source-DeleteMarker", S3, is("true"), noReplication),
	header("X-Minio-Source-Replication-Request", S3, is("true"), noReplication),
	header("X-Minio-Source-Replication-Check", S3, is("true"), noReplication),
	header("X-Amz-Rdma-Token", S3, isSet, "content travels in the body of a request, not by RDMA"),
	param("lambdaArn", S3, isSet, "objects are not transformed"),
	param("events", S3List, isSet, "events go to webhooks: see s3.target.set in weed shell"),
}

func isSet(value string) bool { return value != "" }

func is(asking string) func(string) bool {
	return func(value string) bool { return value == asking }
}

// switchedOn reads a switch, whose name alone turns it on.
func switchedOn(value string) bool {
	on, err := strconv.ParseBool(value)
	return on || err != nil
}

func otherThan(usual string) func(string) bool {
	return func(value string) bool { return value != "" && value != usual }
}

// A Lookup returns the value that a request has for a name, and whether it has one.
type Lookup func(name string) (value string, there bool)

// Check returns an ErrParameter for the first parameter or header that a request of some kinds must not have. headers may be nil.
func Check(on Request, params, headers Lookup) error {
	for i := range Parameters {
		p, lookUp := &Parameters[i], params
		if p.Header {
			lookUp = headers
		}
		if p.On&on == 0 || lookUp == nil {
			continue
		}
		switch value, there := lookUp(p.Name); {
		case !there || !p.Asks(value):
		case p.Header:
			return fmt.Errorf("the header %s is %w: %s", p.Name, ErrParameter, p.Hint)
		default:
			return fmt.Errorf("parameter %s=%.40s is %w: %s", p.Name, value, ErrParameter, p.Hint)
		}
	}
	return nil
}
