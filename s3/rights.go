package s3

import (
	"weed/filer/objects"
	"weed/internal/security/auth"
	"weed/s3/access"
	"weed/s3/internal/settings"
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
	return r.ForRequest(accessKey)(in, operation, key)
}

// ForRequest returns May for all questions of one request. They share one budget of work, and a bucket's policy is parsed once.
func (r Rights) ForRequest(accessKey string) func(in *objects.Bucket, operation, key string) (bool, error) {
	who := r.Of(accessKey).ForMany()
	var parsed *objects.Bucket
	var policy *access.Policy
	return func(in *objects.Bucket, operation, key string) (bool, error) {
		op, target := request.Operation(operation), access.Current
		switch operation {
		case "AdministerBucket":
			return who.Administers(in.Name), nil
		case "ExportBucket":
			return who.Administers(in.Name) && !who.IsKeptFromReading(in.Name), nil
		case string(request.ListBuckets):
			return settings.IsListed(in, who, nil), nil
		case "GetObjectVersion":
			op, target = request.GetObject, access.History
		case "GetObjectVersionTagging":
			op, target = "GetObjectTagging", access.History
		}
		if in != parsed {
			b, err := settings.Parse(in)
			if err != nil {
				return false, err
			}
			parsed, policy = in, b.Policy
		}
		return access.Decide(who, policy, op, target, in.Name, key).Allowed, nil
	}
}
