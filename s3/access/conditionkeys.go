package access

import "strings"

// Facts are what conditions ask of a request, by the name of a condition key in lower case. The name of a tag after the slash keeps its case.
// found is false where the request has no such thing. The values of a key with several are joined by NUL.
type Facts interface {
	Fact(key string) (value string, found bool)
}

// Deferring are Facts of which some are known only later, from the object or from the body of the request. A deferred condition counts in
// favour of the request. So the caller must ask again when it knows the fact.
type Deferring interface {
	Defers(key string) bool
}

// Prefixes of the condition keys that name a tag.
const (
	ExistingTagKey = "s3:existingobjecttag/"
	RequestTagKey  = "s3:requestobjecttag/"
)

// IsRequestTagKey reports whether a condition key is about the tags that a request gives to an object.
func IsRequestTagKey(key string) bool {
	return strings.HasPrefix(key, RequestTagKey) || key == "s3:requestobjecttagkeys"
}

type keyKind byte

const (
	unknownKey keyKind = iota
	textKey
	addressKey
	boolKey
	numberKey
	dateKey
)

type conditionKey struct {
	kind    keyKind
	actions []action // the only ones that have the key; nil for all
	late    bool     // it may be deferred
}

// ofServices are the keys that only a request from a service of AWS or through an access point has. So no request here has them.
const ofServices = `aws:calledvia aws:calledviafirst aws:calledvialast aws:principalservicename aws:principalservicenameslist aws:sourceaccount
	aws:sourcearn aws:sourceorgid aws:sourceorgpaths aws:sourceowner s3:accessgrantsinstancearn s3:accesspointnetworkorigin
	s3:dataaccesspointaccount s3:dataaccesspointarn`

var isOfServices = func() map[string]bool {
	all := map[string]bool{}
	for key := range strings.FieldsSeq(ofServices) {
		all[key] = true
	}
	return all
}()

// conditionKeys are those that requests are asked for.
var conditionKeys = func() map[string]conditionKey {
	all := map[string]conditionKey{}
	add := func(kind keyKind, late bool, keys, actions string) {
		for key := range strings.FieldsSeq(keys) {
			all[key] = conditionKey{kind, named(actions), late}
		}
	}
	const (
		listings = "ListBucket ListBucketVersions"
		tagging  = "PutObject PutObjectTagging PutObjectVersionTagging"
		locking  = "PutObject PutObjectRetention PutObjectLegalHold"
		versions = `GetObjectVersion GetObjectVersionAcl GetObjectVersionAttributes GetObjectVersionTagging
			PutObjectVersionAcl PutObjectVersionTagging DeleteObjectVersionTagging `
	)
	add(addressKey, false, "aws:sourceip", "")
	add(boolKey, false, "aws:securetransport", "")
	add(textKey, false, "aws:referer aws:useragent aws:username aws:userid aws:principalarn aws:principaltype aws:principalaccount", "")
	add(textKey, false, "s3:authtype s3:signatureversion s3:x-amz-content-sha256 aws:resourceaccount s3:resourceaccount "+ofServices, "")
	add(boolKey, false, "aws:principalisawsservice aws:viaawsservice", "")
	add(boolKey, false, "s3:objectcreationoperation", "PutObject")
	add(textKey, false, "s3:if-match", "PutObject DeleteObject DeleteObjectVersion")
	add(textKey, true, "s3:locationconstraint", "CreateBucket")
	add(numberKey, false, "s3:signatureage s3:tlsversion", "")
	add(dateKey, false, "aws:currenttime aws:epochtime", "")
	add(textKey, false, "s3:prefix s3:delimiter", listings)
	add(numberKey, false, "s3:max-keys", listings)
	add(textKey, false, "s3:x-amz-acl s3:x-amz-grant-read s3:x-amz-grant-write s3:x-amz-grant-read-acp s3:x-amz-grant-write-acp s3:x-amz-grant-full-control",
		"PutObject PutObjectAcl PutObjectVersionAcl PutBucketAcl CreateBucket")
	add(textKey, false, "s3:x-amz-object-ownership", "CreateBucket")
	add(textKey, false, "s3:versionid", versions+"DeleteObjectVersion")
	add(textKey, false, `s3:x-amz-copy-source s3:x-amz-metadata-directive s3:x-amz-storage-class s3:x-amz-website-redirect-location
		s3:if-none-match s3:x-amz-server-side-encryption s3:x-amz-server-side-encryption-aws-kms-key-id
		s3:x-amz-server-side-encryption-customer-algorithm`, "PutObject")
	add(textKey, true, ExistingTagKey, versions+"GetObject GetObjectAcl GetObjectAttributes GetObjectTagging PutObjectAcl PutObjectTagging DeleteObjectTagging")
	add(textKey, true, RequestTagKey+" s3:requestobjecttagkeys", tagging)
	add(textKey, true, "s3:object-lock-mode s3:object-lock-legal-hold", locking)
	add(dateKey, true, "s3:object-lock-retain-until-date", locking)
	add(numberKey, true, "s3:object-lock-remaining-retention-days", locking)
	return all
}()

func conditionKeyOf(key string) conditionKey {
	if i := strings.IndexByte(key, '/'); i >= 0 {
		key = key[:i+1]
	}
	return conditionKeys[key]
}

// FactName returns a condition key as Facts get it. ok is false for a key that is not evaluated.
func FactName(key string) (name string, ok bool) {
	before, tag, hasTag := strings.Cut(key, "/")
	if name = strings.ToLower(before); hasTag {
		name += "/" + tag
	}
	return name, conditionKeyOf(name).kind != unknownKey && (!hasTag || tag != "")
}
