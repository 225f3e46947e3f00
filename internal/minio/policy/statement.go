package policy

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

const arnPrefix = "arn:aws:s3:::"

// translate returns weed's statements for the S3 actions of a statement. bucket is "" for the policy of a user.
func (s *statement) translate(bucket string) (out []statement, err error) {
	objectActions, bucketActions, all := s.translateActions()
	if len(objectActions)+len(bucketActions) == 0 {
		return nil, nil
	}
	objects, buckets, err := s.translateResources(bucket)
	if err != nil {
		return nil, err
	}
	condition, err := s.translateCondition(slices.Concat(objectActions, bucketActions))
	if err != nil {
		return nil, err
	}
	add := func(actions, patterns []string) {
		next := statement{Sid: s.Sid, Effect: s.Effect, Action: actions, Condition: condition}
		switch {
		case len(actions) == 0, s.NotResource == nil && len(patterns) == 0:
			return
		case s.NotResource == nil:
			next.Resource = prefixed(arnPrefix, patterns)
		case len(patterns) == 0:
			next.Resource = texts{arnPrefix + "*"}
		default:
			next.NotResource = prefixed(arnPrefix, patterns)
		}
		out = append(out, next)
	}
	// One statement does for both kinds of action if no pattern reaches something of the other kind that MinIO's pattern does not reach.
	shared := bucket == "" && !slices.ContainsFunc(buckets, func(p string) bool { return hasWildcard(p) && !slices.Contains(objects, p) }) &&
		!slices.ContainsFunc(objects, func(p string) bool { return !strings.Contains(p, "/") && !slices.Contains(buckets, p) })
	// s3:* also gives ACLs and websites. That is no more than in MinIO only where the statement gives the bucket's policy, too.
	wholeBuckets := s.NotResource == nil && !slices.ContainsFunc(objects, func(p string) bool { return len(bucketPatterns(p)) == 0 })
	switch {
	case shared && all && (s.denies() || wholeBuckets):
		add([]string{"s3:*"}, union(objects, buckets...))
	case shared && len(objectActions) > 0 && len(bucketActions) > 0 && len(buckets) > 0:
		add(slices.Concat(objectActions, bucketActions), union(objects, buckets...))
	default:
		add(objectActions, objects)
		add(bucketActions, buckets)
	}
	if !s.denies() || all && shared && wholeBuckets && len(objects) == 1 && strings.HasSuffix(objects[0], "*") {
		return out, nil
	}
	var acls, contents []string
	for _, pair := range objectACLs {
		if s.has(pair[0]) {
			acls = append(acls, prefixed("s3:", strings.Fields(pair[1]))...)
		}
	}
	for _, p := range buckets {
		contents = append(contents, p+"/*")
	}
	add(acls, contents)
	return out, nil
}

func hasWildcard(pattern string) bool { return strings.ContainsAny(pattern, "*?") }

// translateResources returns the patterns that match the same objects, and the same buckets, as the statement's patterns do in MinIO.
func (s *statement) translateResources(bucket string) (objects, buckets []string, err error) {
	for _, arn := range slices.Concat(s.Resource, s.NotResource) {
		p, isS3 := strings.CutPrefix(arn, arnPrefix)
		if arn == "*" {
			p, isS3 = "*", true
		}
		if strings.HasPrefix(arn, "arn:minio:") {
			continue
		}
		if !isS3 || p == "" {
			return nil, nil, fmt.Errorf("%.100q is not the ARN of a bucket or an object", arn)
		}
		if p, err = translateVariables(p); err != nil {
			return nil, nil, err
		}
		if bucket == "" || strings.ContainsAny(p, "/*?") {
			objects = union(objects, p)
		}
		// MinIO also compares a pattern with the cleaned path, so that b/dir matches the key dir/. That matters where it takes rights away.
		if s.denies() == (s.NotResource == nil) && strings.Contains(p, "/") && !hasWildcard(p) && !strings.HasSuffix(p, "/") {
			objects = union(objects, p+"/")
		}
		if bucket == "" {
			buckets = union(buckets, bucketPatterns(p)...)
		} else if covers(bucketPatterns(p), bucket) {
			buckets = []string{bucket}
		}
	}
	return objects, buckets, nil
}

// bucketPatterns returns the patterns that match the names of the buckets which MinIO's pattern matches. MinIO compares the pattern with the
// name and a slash, so b/* stands for the bucket b, too, and *-logs for no bucket. Only a pattern without wildcards is compared with the name.
func bucketPatterns(pattern string) (all []string) {
	if !strings.ContainsAny(pattern, "/*?") {
		return []string{pattern}
	}
	rest := strings.TrimRight(pattern, "*")
	if rest != pattern && !strings.Contains(pattern, "/") {
		all = append(all, pattern)
	}
	if n := len(rest) - 1; n > 0 && (rest[n] == '/' || rest[n] == '?') && !strings.Contains(rest[:n], "/") {
		all = append(all, rest[:n])
	}
	return all
}

const userName = "${aws:username}"

// translateVariables refuses the variables that have another value here. In MinIO a user's id is its name.
func translateVariables(text string) (string, error) {
	text = strings.ReplaceAll(text, "${aws:userid}", userName)
	if _, rest, found := strings.Cut(strings.ReplaceAll(text, userName, "x"), "${"); found {
		name, _, _ := strings.Cut(rest, "}")
		return "", fmt.Errorf("weed does not evaluate the variable ${%.60s} as MinIO does", name)
	}
	return text, nil
}

// sameKeys are the condition keys that have the same value in both servers. A key with a list has it only for those actions.
var sameKeys = func() map[string][]string {
	all := map[string][]string{}
	add := func(keys, actions string) {
		for key := range strings.FieldsSeq(keys) {
			all[key] = prefixed("s3:", strings.Fields(actions))
		}
	}
	const tagging = " PutObjectTagging PutObjectVersionTagging "
	add(`aws:SourceIp aws:SecureTransport aws:Referer aws:UserAgent aws:CurrentTime aws:EpochTime aws:username s3:prefix s3:delimiter s3:max-keys
		s3:x-amz-server-side-encryption s3:x-amz-server-side-encryption-customer-algorithm s3:x-amz-server-side-encryption-aws-kms-key-id
		s3:x-amz-metadata-directive s3:x-amz-storage-class`, "")
	add("s3:ExistingObjectTag", "GetObject GetObjectVersion GetObjectTagging GetObjectVersionTagging DeleteObjectTagging DeleteObjectVersionTagging")
	add("s3:RequestObjectTag s3:RequestObjectTagKeys", "PutObject"+tagging)
	return all
}()

// translateCondition refuses a condition that holds for other requests here than in MinIO.
func (s *statement) translateCondition(actions []string) (map[string]map[string]texts, error) {
	out := map[string]map[string]texts{}
	for _, operator := range slices.Sorted(maps.Keys(s.Condition)) {
		for _, written := range slices.Sorted(maps.Keys(s.Condition[operator])) {
			key, values := strings.Replace(written, "aws:userid", "aws:username", 1), slices.Clone(s.Condition[operator][written])
			if !holdsAlike(operator, key, values, actions) || out[operator][key] != nil {
				return nil, fmt.Errorf("weed does not evaluate the condition %.40s of %.60s as MinIO does", operator, written)
			}
			for i := range values {
				var err error
				if values[i], err = translateVariables(values[i]); err != nil {
					return nil, err
				}
			}
			if out[operator] == nil {
				out[operator] = map[string]texts{}
			}
			out[operator][key] = values
		}
	}
	return out, nil
}

func holdsAlike(operator, key string, values, actions []string) bool {
	family, _, _ := strings.Cut(key, "/")
	only, known := sameKeys[family]
	switch {
	case !known, len(values) == 0, only != nil && len(union(only, actions...)) > len(only):
		return false
	case strings.Contains(operator, ":") && strings.Contains(operator, "Not"): // MinIO negates the result for the set, not for each value
		return false
	case strings.Contains(operator, "Not") && key == "s3:max-keys": // without the parameter, no comparison holds in MinIO
		return false
	case key == "aws:Referer", key == "aws:UserAgent", key == "aws:username": // without a value, MinIO compares the empty text
		return operator != "Null" && !strings.HasSuffix(operator, "IfExists") && !strings.HasPrefix(operator, "ForAll") && !covers(values, "")
	}
	return true
}
