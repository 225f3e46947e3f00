package access

import (
	"encoding/json"
	"slices"
	"strings"
)

// An action is a name that a policy may use, as an index into actions.
type action uint8

// An actionSet holds the actions of a statement. Its size does not depend on how many of them a wildcard covers.
type actionSet [256]bool

// A scope is the kind of resource that an action is about.
type scope byte

const (
	ofObject scope = iota
	ofBucket
	ofAccount
)

type actionInfo struct {
	name  string // without "s3:"
	lower string // policies may write a name in any case
	scope scope
	alias bool // the name of an operation, which AWS does not know as an action
}

// ownActions are of operations that only this server has.
const ownActions = "GetBucketQuota PutBucketQuota RewindBucket"

// actions are all S3 actions of AWS, and the aliases. Most belong to features that this server lacks. They are valid and have no
// effect, so that a policy that was written for AWS loads as it is.
var actions = func() (all []actionInfo) {
	add := func(s scope, alias bool, names string) {
		for name := range strings.FieldsSeq(names) {
			all = append(all, actionInfo{name, strings.ToLower(name), s, alias})
		}
	}
	add(ofObject, false, `
		AbortMultipartUpload BypassGovernanceRetention DeleteObject DeleteObjectAnnotation DeleteObjectTagging DeleteObjectVersion
		DeleteObjectVersionAnnotation DeleteObjectVersionTagging GetIncompleteUpload GetObject GetObjectAcl GetObjectAnnotation
		GetObjectAttributes GetObjectLegalHold GetObjectRetention GetObjectTagging GetObjectTorrent GetObjectVersion GetObjectVersionAcl
		GetObjectVersionAnnotation GetObjectVersionAnnotationForReplication GetObjectVersionAttributes GetObjectVersionForReplication
		GetObjectVersionTagging GetObjectVersionTorrent InitiateReplication ListMultipartUploadParts ListObjectAnnotations
		ListObjectVersionAnnotations ObjectOwnerOverrideToBucketOwner PutObject PutObjectAcl PutObjectAnnotation PutObjectLegalHold
		PutObjectRetention PutObjectTagging PutObjectVersionAcl PutObjectVersionAnnotation PutObjectVersionTagging ReplicateDelete
		ReplicateObject ReplicateObjectAnnotation ReplicateTags RestoreObject UpdateObjectEncryption`)
	add(ofBucket, false, `
		AllowVendedLogDeliveryForResource CreateBucket CreateBucketMetadataTableConfiguration DeleteBucket
		DeleteBucketMetadataTableConfiguration DeleteBucketPolicy DeleteBucketWebsite GetAccelerateConfiguration GetAnalyticsConfiguration
		GetBucketAbac GetBucketAcl GetBucketCORS GetBucketDefaultStorageClass GetBucketLocation GetBucketLogging
		GetBucketMetadataTableConfiguration GetBucketNotification GetBucketObjectLockConfiguration GetBucketOwnershipControls GetBucketPolicy
		GetBucketPolicyStatus GetBucketPublicAccessBlock GetBucketRequestPayment GetBucketTagging GetBucketVersioning GetBucketWebsite
		GetEncryptionConfiguration GetIntelligentTieringConfiguration GetInventoryConfiguration GetLifecycleConfiguration
		GetMetricsConfiguration GetReplicationConfiguration ListBucket ListBucketMultipartUploads ListBucketVersions ListTagsForResource
		PauseReplication PutAccelerateConfiguration PutAnalyticsConfiguration PutBucketAbac PutBucketAcl PutBucketCORS
		PutBucketDefaultStorageClass PutBucketLogging PutBucketNotification PutBucketObjectLockConfiguration PutBucketOwnershipControls
		PutBucketPolicy PutBucketPublicAccessBlock PutBucketRequestPayment PutBucketTagging PutBucketVersioning PutBucketWebsite
		PutEncryptionConfiguration PutIntelligentTieringConfiguration PutInventoryConfiguration PutLifecycleConfiguration
		PutMetricsConfiguration PutReplicationConfiguration TagResource UntagResource UpdateBucketMetadataAnnotationTableConfiguration
		UpdateBucketMetadataInventoryTableConfiguration UpdateBucketMetadataJournalTableConfiguration`)
	add(ofAccount, false, `
		AssociateAccessGrantsIdentityCenter CreateAccessGrant CreateAccessGrantsInstance CreateAccessGrantsLocation CreateAccessPoint
		CreateAccessPointForObjectLambda CreateJob CreateMultiRegionAccessPoint CreateStorageLensGroup DeleteAccessGrant
		DeleteAccessGrantsInstance DeleteAccessGrantsInstanceResourcePolicy DeleteAccessGrantsLocation DeleteAccessPoint
		DeleteAccessPointForObjectLambda DeleteAccessPointPolicy DeleteAccessPointPolicyForObjectLambda DeleteJobTagging
		DeleteMultiRegionAccessPoint DeleteStorageLensConfiguration DeleteStorageLensConfigurationTagging DeleteStorageLensGroup DescribeJob
		DescribeMultiRegionAccessPointOperation DissociateAccessGrantsIdentityCenter GetAccessGrant GetAccessGrantsInstance
		GetAccessGrantsInstanceForPrefix GetAccessGrantsInstanceResourcePolicy GetAccessGrantsLocation GetAccessPoint
		GetAccessPointConfigurationForObjectLambda GetAccessPointForObjectLambda GetAccessPointPolicy GetAccessPointPolicyForObjectLambda
		GetAccessPointPolicyStatus GetAccessPointPolicyStatusForObjectLambda GetAccountPublicAccessBlock GetDataAccess GetJobTagging
		GetMultiRegionAccessPoint GetMultiRegionAccessPointPolicy GetMultiRegionAccessPointPolicyStatus GetMultiRegionAccessPointRoutes
		GetStorageLensConfiguration GetStorageLensConfigurationTagging GetStorageLensDashboard GetStorageLensGroup ListAccessGrants
		ListAccessGrantsInstances ListAccessGrantsLocations ListAccessPoints ListAccessPointsForObjectLambda ListAllMyBuckets
		ListCallerAccessGrants ListJobs ListMultiRegionAccessPoints ListStorageLensConfigurations ListStorageLensGroups
		PutAccessGrantsInstanceResourcePolicy PutAccessPointConfigurationForObjectLambda PutAccessPointPolicy
		PutAccessPointPolicyForObjectLambda PutAccessPointPublicAccessBlock PutAccountPublicAccessBlock PutJobTagging
		PutMultiRegionAccessPointPolicy PutStorageLensConfiguration PutStorageLensConfigurationTagging SubmitMultiRegionAccessPointRoutes
		UpdateAccessGrantsLocation UpdateJobPriority UpdateJobStatus UpdateStorageLensGroup`)
	// Stored policies of users have these names. Each stands for its one operation.
	add(ofBucket, true, `
		DeleteBucketEncryption DeleteBucketLifecycle DeleteBucketOwnershipControls DeleteBucketReplication DeletePublicAccessBlock
		GetBucketAccelerateConfiguration GetBucketAnalyticsConfiguration GetBucketEncryption GetBucketIntelligentTieringConfiguration
		GetBucketInventoryConfiguration GetBucketLifecycleConfiguration GetBucketMetricsConfiguration GetBucketNotificationConfiguration
		GetBucketReplication GetObjectLockConfiguration GetPublicAccessBlock ListBucketAnalyticsConfigurations
		ListBucketIntelligentTieringConfigurations ListBucketInventoryConfigurations ListBucketMetricsConfigurations PutPublicAccessBlock`)
	add(ofBucket, true, ownActions)
	if len(all) > len(actionSet{}) {
		panic("there are more actions than an actionSet holds")
	}
	return all
}()

// named returns the actions of a list with spaces between. It is for the tables of this package, and panics at an unknown name.
func named(names string) (list []action) {
next:
	for name := range strings.FieldsSeq(names) {
		for i := range actions {
			if actions[i].name == name {
				list = append(list, action(i))
				continue next
			}
		}
		panic("there is no action " + name)
	}
	return list
}

// readActions returns the actions that each pattern covers.
func readActions(value json.RawMessage, bucket string) (all [][]action, err error) {
	patterns, err := texts(value)
	if err != nil {
		return nil, invalid("Policy has invalid action")
	}
	for _, p := range patterns {
		if bucket == ofUser && otherServiceOfAction(p) != "" {
			continue
		}
		pattern, isS3 := strings.CutPrefix(strings.ToLower(p), "s3:")
		if p == "*" {
			pattern, isS3 = "*", true
		}
		var some []action
		for i := range actions {
			// A wildcard in a bucket's policy means what it means in AWS. In a user's policy it covers aliases, too: stored ones rely on that.
			a := &actions[i]
			if isS3 && (pattern == a.lower || (bucket == ofUser || !a.alias) && match(pattern, a.lower, true)) {
				some = append(some, action(i))
			}
		}
		if some == nil {
			return nil, malformed("Policy has invalid action", "%.80s is not an S3 action", p)
		}
		all = append(all, some)
	}
	return all, nil
}

// readOtherActions reads NotAction. An alias stays out of the result: it would give an operation whose action of AWS is excluded.
func readOtherActions(value json.RawMessage, bucket string) ([][]action, error) {
	if _, err := readActions(value, bucket); err != nil { // only a user's policy may name other services
		return nil, err
	}
	excluded, err := readActions(value, ofUser)
	if err != nil {
		return nil, err
	}
	own := named(ownActions)
	isAlias := func(a action) bool { return actions[a].alias && !slices.Contains(own, a) }
	for _, some := range excluded {
		if !slices.ContainsFunc(some, func(a action) bool { return !isAlias(a) }) {
			return nil, malformed("Policy has invalid action", "NotAction takes the actions of AWS, and s3:%s is the name of an operation", actions[some[0]].name)
		}
	}
	all, others := slices.Concat(excluded...), []action{}
	for i := range actions {
		if a := action(i); !isAlias(a) && !slices.Contains(all, a) {
			others = append(others, a)
		}
	}
	return [][]action{others}, nil
}
