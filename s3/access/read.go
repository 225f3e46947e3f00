package access

import (
	"encoding/json"
	"strings"

	"weed/s3/s3err"
)

// malformed is invalid with the message of S3, and what is wrong after it.
func malformed(message, format string, args ...any) *s3err.Error {
	return invalid("%s", message).For(format, args...)
}

func invalid(format string, args ...any) *s3err.Error {
	return s3err.MalformedPolicy.Because(format, args...)
}

// ReadPolicy reads the policy of a bucket. It refuses all that it does not evaluate: the policy would open more than its author wants.
func ReadPolicy(text []byte, bucket string) (*Policy, error) {
	if len(text) > MaxPolicyBytes {
		return nil, invalid("Policies must be less than %d bytes", MaxPolicyBytes)
	}
	members, err := object(text)
	if err != nil {
		return nil, err
	}
	p := &Policy{}
	for name, value := range members {
		switch name {
		case "Version":
			if v := string(value); v != `"2012-10-17"` && v != `"2008-10-17"` {
				return nil, malformed("The policy must contain a valid version string", "it is 2012-10-17")
			}
		case "Id":
		case "Statement":
			statements, err := readStatements(value, bucket)
			if err != nil {
				return nil, err
			}
			p.add(statements...)
		default:
			return nil, invalid("Unknown field %.40s", name)
		}
	}
	switch {
	case members["Statement"] == nil:
		return nil, invalid("Missing required field Statement")
	case len(p.statements) == 0:
		return nil, invalid("Could not parse the policy: Statement is empty!")
	}
	return p, nil
}

// CheckPolicy returns the error of ReadPolicy.
func CheckPolicy(text []byte, bucket string) error {
	_, err := ReadPolicy(text, bucket)
	return err
}

// ReadUserPolicy is ReadPolicy for that of a user or a group. It has no Principal, and may name any bucket. As in AWS, its actions need
// not fit its resources or its condition keys, and it may name other services.
func ReadUserPolicy(text []byte) (*Policy, error) { return ReadPolicy(text, ofUser) }

// ofUser stands for the bucket of a user's policy.
const ofUser = ""

func readStatements(value json.RawMessage, bucket string) ([]statement, error) {
	list := []json.RawMessage{value}
	if value[0] == '[' {
		if err := json.Unmarshal(value, &list); err != nil {
			return nil, invalid("Policies must be valid JSON")
		}
	}
	var statements []statement
	for _, one := range list {
		s, err := readStatement(one, bucket)
		if err != nil {
			return nil, err
		}
		s.number = len(statements) + 1
		statements = append(statements, s)
	}
	return statements, nil
}

func readStatement(value json.RawMessage, bucket string) (s statement, err error) {
	members, err := object(value)
	if err != nil {
		return s, err
	}
	for _, name := range []string{"Effect", "Principal", "Action", "Resource"} {
		plain, negated := members[name] != nil, members["Not"+name] != nil
		switch wanted := name != "Principal" || bucket != ofUser; {
		case !wanted && (plain || negated):
			return s, invalid("The policy of a user has no Principal")
		case wanted && !plain && !negated:
			return s, invalid("Missing required field %s", name)
		case plain && negated:
			return s, invalid("A statement has %s or Not%[1]s, not both", name)
		}
	}
	if bucket == ofUser && allowsOnlyOtherServices(members) {
		return statement{actions: new(actionSet)}, nil // it grants nothing, and keeps its number
	}
	var covered [][]action
	for name, value := range members {
		switch name {
		case "Condition": // which needs the actions
		case "Sid":
			_ = json.Unmarshal(value, &s.sid) // stored policies may have anything there
		case "Effect":
			if s.deny = string(value) == `"Deny"`; !s.deny && string(value) != `"Allow"` {
				return s, invalid("Invalid effect: %.40s", strings.Trim(string(value), `"`))
			}
		case "Principal", "NotPrincipal":
			s.principals, err = readPrincipals(value, name == "NotPrincipal")
		case "Action":
			covered, err = readActions(value, bucket)
		case "NotAction":
			covered, err = readOtherActions(value, bucket)
		case "Resource", "NotResource":
			s.otherResources = name == "NotResource"
			err = s.readResources(value, bucket)
		default:
			return s, invalid("%.40s is not evaluated by this server: a statement has Sid, Effect, Principal, Action, Resource, their negations, and Condition", name)
		}
		if err != nil {
			return s, err
		}
	}
	s.principals.readOwnAccount(s.deny)
	s.actions = new(actionSet)
	for _, some := range covered {
		for _, a := range some {
			s.actions[a] = true
		}
	}
	if bucket == ofUser {
		if err := s.checkEnforced(members); err != nil || !s.isAboutS3() {
			return s, err // the condition keys of other services are not read
		}
		covered = nil // any key may stand beside any action: it is absent where the operation lacks it
	}
	if value := members["Condition"]; value != nil {
		if s.conditions, err = readConditions(value, covered); err != nil {
			return s, err
		}
	}
	if bucket != ofUser && !s.otherResources && !s.applies(bucket) {
		return s, invalid("Action does not apply to any resource(s) in statement")
	}
	return s, nil
}

// applies reports whether one of the actions is about one of the resources: s3:GetObject needs bucket/*, and s3:ListBucket
// needs the bucket.
func (s *statement) applies(bucket string) bool {
	var scopes [ofAccount + 1]bool
	for i := range actions {
		scopes[actions[i].scope] = scopes[actions[i].scope] || s.actions[i]
	}
	for i := range s.resources {
		r := s.resources[i].shape()
		if match(r, bucket, true) && scopes[ofBucket] || scopes[ofObject] && strings.ContainsAny(r, "/*") {
			return true
		}
	}
	return false
}

func (s *statement) readResources(value json.RawMessage, bucket string) error {
	arns, err := texts(value)
	if err != nil {
		return invalid("Policy has invalid resource")
	}
	for _, arn := range arns {
		if bucket == ofUser && otherServiceOfResource(arn) != "" {
			continue
		}
		resource, isS3 := strings.CutPrefix(arn, "arn:aws:s3:::")
		if arn == "*" {
			resource, isS3 = "*", true
		}
		t, err := readTemplate(resource)
		if err != nil {
			return err
		}
		name, _, _ := strings.Cut(t.shape(), "/")
		if !isS3 || len(resource) > maxResourceBytes || bucket != ofUser && !match(name, bucket, true) {
			return malformed("Policy has invalid resource", "%.200q is not a bucket or key that this policy may name", arn)
		}
		if s.resources == nil && !s.otherResources {
			s.start = t.start
		}
		for !strings.HasPrefix(t.start, s.start) {
			s.start = s.start[:len(s.start)-1]
		}
		s.resources = append(s.resources, t)
	}
	return nil
}
