package s3

import (
	"weed/filer/objects"
	"weed/internal/auth"
	"weed/s3/access"
	"weed/s3/request"
)

// Users are Keys that also check a secret that is sent as it is.
type Users interface {
	Keys
	auth.Users
}

// Rights judge clients of a filer, which send their access key and its secret, as the gateway judges those that sign.
type Rights struct{ Users }

// May implements filer.Keys. The filer's port has no facts for conditions, and ignores ACLs.
func (r Rights) May(accessKey string, in *objects.Bucket, operation, key string) (bool, error) {
	b, err := readBucket(in)
	if err != nil {
		return false, err
	}
	who, op, target := r.Of(accessKey), request.Operation(operation), access.Current
	switch operation {
	case "AdministerBucket":
		return who.Administers(in.Name), nil
	case "ExportBucket":
		return who.Administers(in.Name) && !who.IsKeptFromReading(in.Name), nil
	case "GetObjectVersion":
		op, target = request.GetObject, access.History
	case "GetObjectVersionTagging":
		op, target = "GetObjectTagging", access.History
	}
	return access.Decide(who, b.policy, op, target, in.Name, key).Allowed, nil
}
