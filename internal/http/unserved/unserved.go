// Package unserved knows the parameters that SeaweedFS gives a meaning on requests that change something, and that this
// store does not serve.
//
// A client that sends one counts on its effect. If it were ignored, the answer would be a success that is none: so such
// a request is refused by the parameter's name, before anything has changed. Parameters that nobody gives a meaning are
// ignored, and so are those whose promise holds here anyway (fsync: every acknowledged write is durable).
package unserved

import (
	"errors"
	"fmt"
	"strconv"
)

// ErrParameter says that a request asks for something that this store does not do.
var ErrParameter = errors.New("not supported here")

// Request is a kind of request.
type Request byte

// The kinds, as bits.
const (
	FilerWrite  Request = 1 << iota // PUT and POST of a path
	FilerDelete                     // DELETE of a path
	Assign                          // /dir/assign, /submit and /vol/grow of a master
	BlobPut                         // PUT and POST of a fid
	BlobDelete                      // DELETE of a fid
)

// Parameter is one that is refused.
type Parameter struct {
	Name string
	On   Request
	// Asks reports whether a value asks for something. With others the parameter is ignored.
	Asks func(value string) bool
	Hint string // what to do instead
}

// Parameters is the whole list. docs/http-api.md has it for users.
var Parameters = []Parameter{
	{"skipChunkDeletion", FilerDelete, switchedOn, "deleting a file deletes its content. To keep the content, copy or move the file first"},
	{"saveInside", FilerWrite, switchedOn, "content is kept on volume servers, never in the tree"},
	{"disk", FilerWrite | Assign, otherThan("hdd"), "volumes have no disk types. Name a server with dataNode instead"},
	{"preallocate", Assign, otherThan("0"), "volumes grow as they are filled"},
	{"memoryMapMaxSizeMb", Assign, otherThan("0"), "volumes are not kept in memory"},
	{"writableVolumeCount", Assign, otherThan("0"), "create volumes with /vol/grow instead"},
	{"type", BlobPut | BlobDelete, func(value string) bool { return value == "replicate" }, "every change goes to all copies, never to one alone"},
	{"op", BlobPut, func(value string) bool { return value == "append" }, "a blob is stored as a whole. A filer appends to files"},
	{"offset", BlobPut, otherThan("0"), "a blob is stored as a whole. A filer writes parts of files"},
	{"ts", BlobDelete, otherThan("0"), "a blob is deleted now"},
}

// switchedOn reads a switch, whose name alone turns it on.
func switchedOn(value string) bool {
	on, err := strconv.ParseBool(value)
	return on || err != nil
}

func otherThan(usual string) func(string) bool {
	return func(value string) bool { return value != "" && value != usual }
}

// Check returns an ErrParameter for the first parameter that a request of the kind must not have. value returns that of a
// parameter, and whether it is there.
func Check(on Request, value func(name string) (text string, there bool)) error {
	for i := range Parameters {
		p := &Parameters[i]
		if p.On&on == 0 {
			continue
		}
		if text, there := value(p.Name); there && p.Asks(text) {
			return fmt.Errorf("parameter %s=%.40s is %w: %s", p.Name, text, ErrParameter, p.Hint)
		}
	}
	return nil
}
