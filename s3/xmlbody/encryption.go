package xmlbody

import (
	"io"
	"strconv"

	"weed/internal/bucket/sse"
	"weed/s3/s3err"
)

// ReadEncryption reads ServerSideEncryptionConfiguration, which has one rule.
func ReadEncryption(r io.Reader) (rule sse.Rule, err error) {
	root, err := decode(r, config("ServerSideEncryptionConfiguration"))
	if err != nil {
		return rule, err
	}
	byDefault := func(e *element) error {
		var algorithm string
		if err := e.each(fields{"SSEAlgorithm": text(&algorithm), "KMSMasterKeyID": text(&rule.KeyID)}); err != nil {
			return err
		}
		if rule.Mode = sse.ModeOf(algorithm); rule.Mode == sse.None {
			return invalid("SSEAlgorithm is AES256 or aws:kms")
		}
		if rule.KeyID != "" && rule.Mode != sse.KMS {
			return s3err.InvalidArgument.Because("a KMSMasterKeyID is not applicable if the default sse algorithm is not aws:kms")
		}
		return nil
	}
	bucketKey := func(e *element) (err error) {
		if rule.BucketKey, err = strconv.ParseBool(e.trimmed()); err != nil {
			return invalid("BucketKeyEnabled is true or false")
		}
		return nil
	}
	blocked := func(e *element) error {
		if rule.BlocksCustomer = rule.BlocksCustomer || e.trimmed() == "SSE-C"; e.trimmed() != "SSE-C" && e.trimmed() != "NONE" {
			return invalid("EncryptionType is SSE-C or NONE")
		}
		rule.BlocksNone = !rule.BlocksCustomer
		return nil
	}
	if len(root.children) == 0 {
		return rule, invalid("ServerSideEncryptionConfiguration has one Rule")
	}
	err = root.each(fields{"Rule": func(e *element) error {
		return e.each(fields{"ApplyServerSideEncryptionByDefault": byDefault, "BucketKeyEnabled": bucketKey,
			"BlockedEncryptionTypes": func(e *element) error { return e.each(fields{"EncryptionType": blocked}, "EncryptionType") }})
	}})
	return rule, err
}

// AppendEncryption appends the document of a bucket's encryption.
func AppendEncryption(dst []byte, rule sse.Rule) []byte {
	w := root(dst, "ServerSideEncryptionConfiguration")
	w.open("Rule")
	if rule.Mode != sse.None {
		w.open("ApplyServerSideEncryptionByDefault")
		w.str("SSEAlgorithm", rule.Mode.Algorithm())
		w.optional("KMSMasterKeyID", rule.KeyID)
		w.close("ApplyServerSideEncryptionByDefault")
	}
	w.str("BucketKeyEnabled", strconv.FormatBool(rule.BucketKey))
	if rule.BlocksCustomer || rule.BlocksNone {
		blocked := "NONE"
		if rule.BlocksCustomer {
			blocked = "SSE-C"
		}
		w.open("BlockedEncryptionTypes")
		w.str("EncryptionType", blocked)
		w.close("BlockedEncryptionTypes")
	}
	w.close("Rule")
	w.close("ServerSideEncryptionConfiguration")
	return w.text
}
