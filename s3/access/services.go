package access

import (
	"encoding/json"
	"regexp"
	"slices"
	"strings"
)

// servedServices are the other services of AWS whose work this server does. No policy is asked there, so a Deny would have no effect.
var servedServices = []string{"iam", "kms", "sts"}

// serviceName has no wildcard, because a wildcard might cover S3.
var serviceName = regexp.MustCompile(`^[a-z0-9-]+$`)

// otherServiceOfAction returns the service of an action such as kms:Decrypt. It returns "" for S3, and for a malformed action.
func otherServiceOfAction(name string) string {
	service, rest, _ := strings.Cut(strings.ToLower(name), ":")
	if rest == "" || service == "s3" || !serviceName.MatchString(service) {
		return ""
	}
	return service
}

// otherServiceOfResource returns the service of an ARN that can't name a bucket or an object, or else "".
func otherServiceOfResource(arn string) string {
	parts := strings.SplitN(arn, ":", 6) // arn:partition:service:region:account:resource
	if len(parts) < 6 || parts[0] != "arn" || !serviceName.MatchString(parts[2]) {
		return ""
	}
	if parts[2] != "s3" {
		return parts[2]
	}
	if kind, _, _ := strings.Cut(parts[5], "/"); parts[3]+parts[4] != "" && slices.Contains([]string{"accesspoint", "job", "storage-lens"}, kind) {
		return "s3control"
	}
	return ""
}

func allowsOnlyOtherServices(members map[string]json.RawMessage) bool {
	if string(members["Effect"]) != `"Allow"` || members["Action"] == nil {
		return false
	}
	names, err := texts(members["Action"])
	return err == nil && !slices.ContainsFunc(names, func(name string) bool { return otherServiceOfAction(name) == "" })
}

// isAboutS3 reports whether a statement has an action and a resource of S3.
func (s *statement) isAboutS3() bool {
	return *s.actions != actionSet{} && (s.otherResources || len(s.resources) > 0)
}

// checkEnforced refuses a Deny that is meant for one of the servedServices. Its author would rely on it.
func (s *statement) checkEnforced(members map[string]json.RawMessage) error {
	if !s.deny {
		return nil
	}
	const why = "this server can't enforce a Deny of IAM, KMS or STS, and %.200s"
	if members["NotAction"] != nil && *s.actions == (actionSet{}) {
		return malformed("Policy has invalid action", why, "NotAction leaves no action of S3")
	}
	for member, serviceOf := range map[string]func(string) string{"Action": otherServiceOfAction, "Resource": otherServiceOfResource} {
		if members[member] == nil {
			continue
		}
		names, _ := texts(members[member]) // they have been read before
		for _, name := range names {
			if slices.Contains(servedServices, serviceOf(name)) {
				return malformed("Policy has invalid "+strings.ToLower(member), why, "the statement names "+name)
			}
		}
	}
	return nil
}
