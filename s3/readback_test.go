package s3

import (
	"cmp"
	"net/http"
	"testing"

	"weed/internal/meta/format"
	"weed/s3/internal/arg"
)

// TestWhatWasSetReadsBack sends the same requests before and after the format of the store is raised.
func TestWhatWasSetReadsBack(t *testing.T) {
	const arn = "arn:aws:kms:us-east-1:111122223333:key/k"
	g := encrypting(t)
	do := func(method, target, body string, headers ...string) *answer {
		t.Helper()
		return g.as(rootKey, method, "/held"+target, body, headers...).want(http.StatusOK, "")
	}
	do("PUT", "", "", "x-amz-bucket-object-lock-enabled: true")
	asked := []string{arg.Encryption + ": aws:kms", arg.KMSKeyID + ": " + arn, arg.BucketKey + ": true", arg.LockHold + ": OFF"}
	for _, want := range []struct{ id, bucketKey, hold string }{{}, {arn, "true", "OFF"}} {
		key := []string{arg.KMSKeyID + ": " + cmp.Or(want.id, "k"), arg.BucketKey + ": " + want.bucketKey}
		off := arg.LockHold + ": " + want.hold
		do("PUT", "/asked", "1", asked...).has(key...)
		do("HEAD", "/asked", "").has(key...).has(off)
		do("POST", "/asked?uploads", "", asked...).has(key...)

		do("PUT", "?encryption", "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>aws:kms</SSEAlgorithm><KMSMasterKeyID>"+
			arn+"</KMSMasterKeyID></ApplyServerSideEncryptionByDefault><BucketKeyEnabled>true</BucketKeyEnabled></Rule></ServerSideEncryptionConfiguration>")
		do("GET", "?encryption", "").want(http.StatusOK, "<BucketKeyEnabled>true")
		do("PUT", "/default", "1").has(key...)
		do("PUT", "/inherits", "1", asked[:2]...).has(key...)
		do("PUT", "/declines", "1", asked[0], arg.BucketKey+": false").has(arg.BucketKey + ": ")
		do("GET", "/default", "").has(key...).has(arg.LockHold + ": ")
		do("PUT", "/default?legal-hold", "<LegalHold><Status>ON</Status></LegalHold>")
		do("HEAD", "/default", "").has(arg.LockHold + ": ON")
		do("PUT", "/default?legal-hold", "<LegalHold><Status>OFF</Status></LegalHold>")
		do("HEAD", "/default", "").has(key...).has(off)

		if err := format.Raise(t.Context(), g.store, g.store); err != nil {
			t.Fatal(err)
		}
	}
}
