package access

import (
	"errors"
	"strings"
	"testing"

	"weed/s3/request"
	"weed/s3/s3err"
)

// facts are those of a request, by key.
type facts map[string]string

func (f facts) Fact(key string) (string, bool) { v, found := f[key]; return v, found }

func TestConditions(t *testing.T) {
	here := facts{"aws:sourceip": "10.1.2.3", "aws:securetransport": "false", "s3:prefix": "photos/2026"}
	for condition, want := range map[string]bool{
		`{}`: true,
		`{"StringEquals": {"s3:prefix": "photos/2026"}}`:                                    true,
		`{"StringEquals": {"S3:Prefix": ["a", "photos/2026"]}}`:                             true,
		`{"StringEquals": {"s3:prefix": "Photos/2026"}}`:                                    false,
		`{"StringEqualsIgnoreCase": {"s3:prefix": "Photos/2026"}}`:                          true,
		`{"StringNotEquals": {"s3:prefix": ["a", "photos/2026"]}}`:                          false,
		`{"StringLike": {"s3:prefix": "photos/*"}}`:                                         true,
		`{"StringNotLike": {"s3:prefix": "photos/*"}}`:                                      false,
		`{"StringEquals": {"aws:Referer": "a"}}`:                                            false, // which it does not have
		`{"StringNotEquals": {"aws:Referer": "a"}}`:                                         true,
		`{"StringEqualsIfExists": {"aws:Referer": "a"}}`:                                    true,
		`{"StringEqualsIfExists": {"s3:prefix": "a"}}`:                                      false,
		`{"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}`:                                     true,
		`{"IpAddress": {"aws:SourceIp": ["10.1.2.4", "fe80::/10"]}}`:                        false,
		`{"NotIpAddress": {"aws:SourceIp": "10.1.2.3"}}`:                                    false,
		`{"Bool": {"aws:SecureTransport": false}}`:                                          true,
		`{"Bool": {"aws:SecureTransport": "true"}}`:                                         false,
		`{"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}, "StringEquals": {"s3:prefix": "a"}}`: false, // all must hold
	} {
		p := policy(t, `{"Effect": "Allow", `+anyone+`"Action": "s3:ListBucket", "Resource": "arn:aws:s3:::photos", "Condition": `+condition+`}`)
		nobody := NewIdentities().Of("")
		if got := Allowed(nobody, p.For(here), request.ListObjects, "photos", ""); got != want {
			t.Errorf("%s: %v, want %v", condition, got, want)
		}
		// Where nothing is known of the request a condition opens nothing.
		if Allowed(nobody, p, request.ListObjects, "photos", "") && condition != "{}" {
			t.Errorf("%s lets in whoever asks", condition)
		}
	}
	ids, err := ReadIdentities(strings.NewReader(people))
	if err != nil {
		t.Fatal(err)
	}
	tls := policy(t, `{"Effect": "Deny", `+anyone+`"Action": "s3:*", "Resource": ["arn:aws:s3:::photos", "arn:aws:s3:::photos/*"],
		"Condition": {"Bool": {"aws:SecureTransport": "false"}}}`)
	for _, c := range []struct {
		policy *Policy
		want   bool
	}{{tls.For(here), false}, {tls.For(facts{"aws:securetransport": "true"}), true}, {tls, false}} {
		if got := Allowed(ids.Of("R"), c.policy, request.GetObject, "photos", "a"); got != c.want {
			t.Errorf("a policy against plain HTTP with %v: %v", c.policy.facts, got)
		}
	}
}

// TestPublic: a policy for few addresses is not public, and outlives a public access block.
func TestPublic(t *testing.T) {
	for condition, want := range map[string]bool{
		`{}`: true, `{"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}}`: false, `{"IpAddress": {"aws:SourceIp": ["10.0.0.0/8", "0.0.0.0/1"]}}`: true,
		`{"IpAddress": {"aws:SourceIp": "2000::/3"}}`: true, `{"NotIpAddress": {"aws:SourceIp": "10.0.0.0/8"}}`: true, `{"StringLike": {"aws:Referer": "a"}}`: true,
	} {
		p := policy(t, `{"Effect": "Allow", `+anyone+`"Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*", "Condition": `+condition+`}`)
		if p.IsPublic() != want || (len(p.Restricted().statements) == 0) != want {
			t.Errorf("%s: public %v, want %v", condition, p.IsPublic(), want)
		}
	}
}

func TestPublicAccessBlockKeepsAConfinement(t *testing.T) {
	own, err := ReadUserPolicy([]byte(`{"Statement": {"Effect": "Allow", "Action": "s3:*", "Resource": "*", "Condition": {"IpAddress": {"aws:SourceIp": "10.0.0.1/32"}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	who := (&Identity{Name: Anonymous, Account: Anonymous, policy: own.For(facts{"aws:sourceip": "10.0.0.1"})}).Confined(func(bucket string) bool { return bucket == "mirror" })
	for bucket, want := range map[string]bool{"mirror": true, "local": false} {
		if got := Allowed(who, (*Policy)(nil).Restricted(), "GetObject", bucket, "k"); got != want {
			t.Errorf("a GET in %s is allowed: %v", bucket, got)
		}
	}
}

// TestConditionErrors: the messages are those of S3 where it knows the error.
func TestConditionErrors(t *testing.T) {
	for condition, want := range map[string]string{
		`{"Equals": {"s3:prefix": "a"}}`:                           "Invalid Condition type : Equals",
		`{"NullIfExists": {"s3:prefix": "true"}}`:                  "Invalid Condition type : NullIfExists",
		`{"StringEquals": {"s3:prefixes": "a"}}`:                   "invalid condition key",
		`{"StringEquals": {"s3:prefix": "a"}}`:                     "do not apply", // to GetObject
		`{"IpAddress": {"aws:SourceIp": "10.0.0.300"}}`:            "Invalid IP address",
		`{"Bool": {"aws:SecureTransport": "maybe"}}`:               "true or false",
		`{"Null": {"aws:Referer": "maybe"}}`:                       "true or false",
		`{"ForAnyValue:Null": {"aws:Referer": "true"}}`:            "Invalid Condition type",
		`{"BinaryEquals": {"aws:Referer": "YQ=="}}`:                "Invalid Condition type",
		`{"DateLessThan": {"aws:CurrentTime": "soon"}}`:            "needs a number",
		`{"StringEquals": {"s3:ExistingObjectTag/": "a"}}`:         "invalid condition key",
		`{"StringEquals": {"aws:SourceIp": "10.0.0.1"}}`:           "does not evaluate",
		`{"StringEquals": {"aws:Referer": "${aws:usernam}"}}`:      "variable",
		`{"StringEquals": {"aws:Referer": []}}`:                    "list of strings",
		`{"StringEquals": {"aws:Referer": "a", "aws:Referer": 7}}`: "twice",
		`{"StringEquals": "a"}`:                                    "JSON",
		`[]`:                                                       "JSON",
	} {
		text := `{"Statement": {"Effect": "Allow", "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::photos/*", "Condition": ` + condition + `}}`
		if _, err := ReadPolicy([]byte(text), "photos"); !errors.Is(err, s3err.MalformedPolicy) || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", condition, err, want)
		}
	}
}
