package access

import (
	"testing"

	"weed/s3/request"
)

type noFacts struct{}

func (noFacts) Fact(string) (string, bool) { return "", false }

func TestUserPoliciesAsAWSAcceptsThem(t *testing.T) {
	const (
		all      = `{"Effect": "Allow", "Action": "s3:*", "Resource": "*"}, `
		allow    = `{"Effect": "Allow", `
		deny     = `{"Effect": "Deny", `
		get      = `"Action": "s3:GetObject", "Resource": "arn:aws:s3:::b/*", "Condition": `
		key      = `"arn:aws:kms:us-east-1:111122223333:key/k"`
		refused  = "refused"
		allowed  = "allowed"
		rejected = "malformed"
	)
	for statements, want := range map[string]string{
		allow + `"Action": "s3:GetObject", "Resource": "arn:aws:s3:::b"}`:                                         refused,
		all + deny + `"Action": "s3:ListBucket", "Resource": "arn:aws:s3:::b/*"}`:                                 allowed,
		allow + get + `{"StringLike": {"s3:prefix": "*"}}}`:                                                       refused,
		allow + get + `{"StringLikeIfExists": {"s3:prefix": "a"}}}`:                                               allowed,
		allow + get + `{"ForAllValues:StringLike": {"s3:prefix": "a"}}}`:                                          allowed,
		all + deny + get + `{"StringNotLike": {"s3:prefix": "a"}}}`:                                               refused,
		all + deny + get + `{"StringLike": {"s3:prefix": "*"}}}`:                                                  allowed,
		allow + get + `{"StringEquals": {"aws:PrincipalAccount": "000000000000"}}}`:                               allowed,
		allow + get + `{"StringEquals": {"aws:PrincipalAccount": "111122223333"}}}`:                               refused,
		allow + get + `{"StringEquals": {"kms:ViaService": "s3"}}}`:                                               rejected,
		allow + `"Action": "kms:*", "Resource": "*", "Condition": {"Bool": {"kms:GrantIsForAWSResource": true}}}`: refused,
		allow + `"Action": ["kms:Decrypt", "s3:GetObject"], "Resource": [` + key + `, "arn:aws:s3:::b/*"]}`:       allowed,
		allow + `"Action": "*", "Resource": [` + key + `, "arn:aws:s3:us-east-1:111122223333:accesspoint/b"]}`:    refused,
		allow + `"NotAction": "iam:*", "Resource": "*"}`:                                                          allowed,
		all + deny + `"Action": "ec2:*", "Resource": "*", "Condition": {"StringEquals": {"ec2:Region": "mars"}}}`: allowed,
		all + deny + `"Action": ["ec2:*", "s3:Get*"], "Resource": "*"}`:                                           refused,
		all + deny + `"Action": "s3:*", "NotResource": ` + key + `}`:                                              refused,
		all + deny + `"Action": "KMS:Decrypt", "Resource": "*"}`:                                                  rejected,
		all + deny + `"Action": ["s3:PutObject", "sts:AssumeRole"], "Resource": "*"}`:                             rejected,
		all + deny + `"Action": "iam:*", "Resource": "*"}`:                                                        rejected,
		all + deny + `"Action": "*", "Resource": ` + key + `}`:                                                    rejected,
		all + deny + `"NotAction": "s3:*", "Resource": "*"}`:                                                      rejected,
		all + deny + `"Action": "s*:GetObject", "Resource": "*"}`:                                                 rejected,
		all + deny + `"Action": "s3:GetObject", "Resource": "arn:aws:*:::b/*"}`:                                   rejected,
	} {
		got := rejected
		if p, err := ReadUserPolicy([]byte(`{"Statement": [` + statements + `]}`)); err == nil {
			user, _ := NewIdentity("u", nil, p)
			isAllowed := Allowed(user.For(noFacts{}), nil, request.GetObject, "b", "k")
			if got = refused; isAllowed {
				got = allowed
			}
			if Allowed(root.Temporary(p).For(noFacts{}), nil, request.GetObject, "b", "k") != isAllowed {
				t.Errorf("%s: a session gets another decision than a user", statements)
			}
		}
		if got != want {
			t.Errorf("%s: %s, want %s", statements, got, want)
		}
	}
	for _, action := range []string{`"Action": ["s3:GetObject", "kms:Decrypt"]`, `"NotAction": "kms:Decrypt"`} {
		if CheckPolicy([]byte(`{"Statement": `+allow+action+`, "Principal": "*", "Resource": "arn:aws:s3:::b/*"}}`), "b") == nil {
			t.Errorf("a bucket's policy may have %s", action)
		}
	}
}
