package unserved

import (
	"errors"
	"net/url"
	"strings"
	"testing"
)

func check(on Request, query string) error {
	q, err := url.ParseQuery(query)
	if err != nil {
		return err
	}
	return Check(on, func(name string) (string, bool) { return q.Get(name), q.Has(name) }, nil)
}

func TestCheck(t *testing.T) {
	for _, row := range []struct {
		on      Request
		query   string
		refused string // the parameter's name, "" if it is taken
	}{
		{FilerDelete, "recursive=true&skipChunkDeletion=true", "skipChunkDeletion"},
		{FilerDelete, "skipChunkDeletion", "skipChunkDeletion"},
		{FilerDelete, "skipChunkDeletion=yes", "skipChunkDeletion"},
		{FilerDelete, "skipChunkDeletion=false", ""},
		{FilerDelete, "ignoreRecursiveError=true", ""},
		{FilerWrite, "skipChunkDeletion=true", ""},
		{FilerWrite, "saveInside=true", "saveInside"},
		{FilerWrite, "saveInside=0&fsync=true&disk=&disk=ssd", ""},
		{FilerWrite, "disk=ssd", "disk"},
		{Assign, "disk=hdd&count=2", ""},
		{Assign, "count=2&preallocate=1000", "preallocate"},
		{BlobPut, "type=replicate", "type"},
		{BlobPut, "type=other&ts=5&cm=true", ""},
		{BlobPut, "op=append", "op"},
		{BlobPut, "offset=4", "offset"},
		{BlobDelete, "ts=5", "ts"},
		{FilerWrite, "dataOnly=true", ""},
		{FilerWrite | FilerCopy, "dataOnly=true", "dataOnly"},
		{BlobGet, "crop_x1=0&crop_x2=0&readDeleted=false&v=17", ""},
		{S3 | S3InArchive, "X-Minio-Extract=true&events=a", ""},
	} {
		err := check(row.on, row.query)
		if refused := errors.Is(err, ErrParameter); refused != (row.refused != "") || refused && !strings.Contains(err.Error(), row.refused) {
			t.Errorf("%d ?%s: %v, want %q to be refused", row.on, row.query, err, row.refused)
		}
	}
}
