package mcadmin

import (
	"cmp"
	"errors"

	"weed/filer/objects"
	"weed/filer/store"
	"weed/s3/access"
	s3request "weed/s3/request"
)

// quota has the limit twice, because MinIO has renamed the field.
type quota struct {
	Quota int64  `json:"quota"`
	Size  int64  `json:"size"`
	Type  string `json:"quotatype,omitempty"`
}

// bucket returns the bucket of a call. A Deny in the caller's policies counts, as it does for the same operation in S3.
func (r *request) bucket(op s3request.Operation) (*objects.Bucket, error) {
	name := r.Params.Get("bucket")
	if err := s3request.CheckBucketName(name); err != nil {
		return nil, err
	}
	if !access.Allowed(r.Who, nil, op, name, "") {
		return nil, accessDenied.because("A policy of %s denies %s", r.Who.Name, op)
	}
	return r.buckets.Bucket(r.ctx, name)
}

func showQuota(r *request) (Response, error) {
	b, err := r.bucket("GetBucketQuota")
	if err != nil {
		return done, err
	}
	q := quota{Quota: b.Quota.Bytes, Size: b.Quota.Bytes}
	if q.Size > 0 {
		q.Type = "hard"
	}
	return plain(q)
}

// setQuota leaves the limit of objects as it is, because mc knows none.
func setQuota(r *request) (Response, error) {
	q, err := readBody[quota](r.Body)
	if err != nil || q.Size < 0 || q.Quota < 0 {
		return done, invalid.because("The quota is not a number of bytes")
	}
	b, err := r.bucket("PutBucketQuota")
	if err != nil {
		return done, err
	}
	return done, r.buckets.Quotas().Set(r.ctx, b.Name, store.Usage{Objects: b.Quota.Objects, Bytes: cmp.Or(q.Size, q.Quota)})
}

const (
	bucketsAtOnce = 1000
	// maxListedObjects bounds the work for all buckets of a store that keeps no counts.
	maxListedObjects = 1_000_000
)

type count struct {
	Count int64 `json:"count"`
}

type serverInfo struct {
	State    string `json:"state"`
	Endpoint string `json:"endpoint"`
	Version  string `json:"version"`
}

// restart restarts nothing. Scripts restart MinIO to apply its configuration, and every change here has taken effect already.
func restart(r *request) (Response, error) {
	if r.Params.Get("action") != "restart" {
		return done, notImplemented.because("weed can't be stopped or frozen through this API: use the service manager that runs it")
	}
	type server struct {
		Host string `json:"host"`
	}
	if r.Params.Get("type") == "" { // an older client expects no body
		return done, nil
	}
	return plain(struct {
		Action  string   `json:"action"`
		DryRun  bool     `json:"dryRun"`
		Results []server `json:"results"`
	}{"restart", r.Params.Get("dry-run") == "true", []server{{r.Host}}})
}

// showServer reports only what the gateway knows: that it can use the metadata store, and what the buckets hold. It reports no drives.
func showServer(r *request) (Response, error) {
	if err := r.buckets.Ping(r.ctx); err != nil {
		return done, unavailable.because("The store of the buckets does not respond, or refuses writes: run cluster.status in weed shell")
	}
	var info struct {
		Mode    string `json:"mode"`
		Buckets count  `json:"buckets"`
		Objects count  `json:"objects"`
		Usage   struct {
			Size int64 `json:"size"`
		} `json:"usage"`
		Servers []serverInfo `json:"servers"`
	}
	info.Mode, info.Servers = "online", []serverInfo{{"online", r.Host, "weed; cluster.status in weed shell shows its servers and disks"}}
	var listed int64
	for after, more := "", true; more; {
		page, err := r.buckets.Buckets(r.ctx, "", after, bucketsAtOnce)
		if err != nil {
			return done, err
		}
		more = len(page) == bucketsAtOnce
		for i := range page {
			after = page[i].Name
			usage, err := r.buckets.Usage(r.ctx, after, maxListedObjects+1-listed)
			if err != nil && !errors.Is(err, objects.ErrNoBucket) {
				return done, err
			}
			if usage.Listed {
				listed += usage.Objects
			}
			if listed > maxListedObjects { // the response has no way to say "at least"
				return done, notImplemented.because("The metadata store keeps no counts, and has more than %d objects, which is the limit of this call: "+
					"run weed status, or weed bucket list -sizes", maxListedObjects)
			}
			info.Buckets.Count++
			info.Objects.Count += usage.Objects
			info.Usage.Size += usage.Bytes
		}
	}
	return plain(info)
}
