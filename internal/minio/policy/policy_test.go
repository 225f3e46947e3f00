package policy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"weed/s3/access"
	"weed/s3/request"
)

const maxBytes = 3 << 10

func one(effect, action, resource, more string) string {
	return fmt.Sprintf(`{"Statement": [{"Effect": %q, "Action": %q, "Resource": "arn:aws:s3:::%s"%s}]}`, effect, action, resource, more)
}

// bucketPatterns must match the names that MinIO's rule matches.
func TestBucketPatterns(t *testing.T) {
	var words func(letters string, n int) []string
	words = func(letters string, n int) []string {
		all := []string{""}
		for i := 0; n > 0 && i < len(letters); i++ {
			all = append(all, prefixed(letters[i:i+1], words(letters, n-1))...)
		}
		return all
	}
	for _, pattern := range words("ab/*?", 5)[1:] {
		for _, name := range words("ab", 3)[1:] {
			if want := pattern == name || match(pattern, name+"/"); covers(bucketPatterns(pattern), name) != want {
				t.Fatalf("%q and the bucket %q: %q, want %v", pattern, name, bucketPatterns(pattern), want)
			}
		}
	}
}

func TestWhatCannotBeTakenOver(t *testing.T) {
	for _, tc := range []struct{ resource, more string }{
		{"b/${jwt:sub}/*", ""}, {"b/${aws:username, 'x'}", ""},
		{"b/*", `, "Condition": {"StringEquals": {"aws:groups": "x"}}`},
		{"b/*", `, "Condition": {"BinaryEquals": {"s3:prefix": "eA=="}}`},
		{"b/*", `, "Condition": {"StringNotLike": {"aws:Referer": ["a*", ""]}}`},
		{"b/*", `, "Condition": {"Null": {"s3:versionid": "true"}}`},
	} {
		if got, err := Translate([]byte(one("Deny", "s3:GetObject", tc.resource, tc.more)), maxBytes); err == nil {
			t.Errorf("a Deny with %v: %s", tc, got.Documents)
		}
		got, err := Translate([]byte(one("Allow", "s3:GetObject", tc.resource, tc.more)), maxBytes)
		if err != nil || len(got.Dropped) != 1 || string(got.Documents[0]) != string(Nothing()) {
			t.Errorf("an Allow with %v: %+v, %v", tc, got, err)
		}
	}
	for _, document := range []string{one("Deny", "sts:AssumeRole", "*", ""), one("Deny", "s3:getobject", "*", ""), one("Allow", "s3:*", "*", `, "Unless": 1`), "[]"} {
		if _, err := Translate([]byte(document), maxBytes); err == nil {
			t.Errorf("%s is accepted", document)
		}
	}
}

func TestOnlyConsoleAdminGivesAdmin(t *testing.T) {
	for name, document := range BuiltIn() {
		got, err := Translate(document, maxBytes)
		if err != nil || got.Admin != (name == "consoleAdmin") {
			t.Fatalf("%s: %+v, %v", name, got, err)
		}
		if again, err := Translate(Join(got.Documents, got.Admin), maxBytes); err != nil || again.Admin != got.Admin {
			t.Errorf("%s, as mc shows it: %+v, %v", name, again, err)
		}
	}
	if got, _ := Translate([]byte(one("Allow", "admin:*", "*", "")), maxBytes); got.Admin || len(got.Less) != 1 {
		t.Errorf("without s3:*: %+v", got)
	}
}

func TestBucketPolicyBindsOnlyAnonymous(t *testing.T) {
	text, notes, err := TranslateBucket("b", []byte(`{"Statement": [
		{"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::b/*"]},
		{"Effect": "Deny", "Principal": "*", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::b/private/*"]},
		{"Effect": "Allow", "Principal": {"AWS": ["bob"]}, "Action": ["s3:*"], "Resource": ["arn:aws:s3:::b/*"]}]}`))
	if err != nil || len(notes) != 1 || !strings.Contains(notes[0], "statement 3") {
		t.Fatalf("%q, %v", notes, err)
	}
	p, _ := access.ReadPolicy(text, "b")
	anonymous, _ := access.NewIdentity(access.Anonymous, nil)
	bob, _ := access.NewIdentity("bob", []string{"Read:b/private/*"})
	var got []bool
	for _, who := range []*access.Identity{anonymous, bob} {
		got = append(got, access.Allowed(who, p, request.GetObject, "b", "a"), access.Allowed(who, p, request.GetObject, "b", "private/a"))
	}
	if !slices.Equal(got, []bool{true, false, false, true}) {
		t.Errorf("%v with %s", got, text)
	}
	if _, _, err := TranslateBucket("b", []byte(one("Allow", "s3:*", "b/*", `, "Principal": "*"`))); err == nil {
		t.Error("a policy that lets everybody change the bucket is trimmed")
	}
}

func TestOrderOfASetDoesNotChangeTheTranslation(t *testing.T) {
	var got []string
	for _, sets := range []string{`["s3:GetObject", "s3:PutObject"], "Resource": ["arn:aws:s3:::a/*", "arn:aws:s3:::b/*"]`,
		`["s3:PutObject", "s3:GetObject"], "Resource": ["arn:aws:s3:::b/*", "arn:aws:s3:::a/*"]`} {
		translation, err := Translate([]byte(`{"Statement": {"Effect": "Allow", "Action": `+sets+`}}`), maxBytes)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, string(translation.Documents[0]))
	}
	if got[0] != got[1] {
		t.Errorf("the translations differ:\n%s\n%s", got[0], got[1])
	}
}

func FuzzTranslate(f *testing.F) {
	f.Add(one("Allow", "s3:*", "b/${aws:userid}/*", `, "Condition": {"Bool": {"aws:SecureTransport": true}}`))
	f.Add(one("Deny", "s3:Get*", "*-logs/*", `, "Principal": {"AWS": "*"}`))
	f.Add(`{"Statement": {"Effect": "Allow", "NotAction": "s3:PutObject", "NotResource": ["arn:aws:s3:::b"]}}`)
	f.Fuzz(func(t *testing.T, document string) {
		if text, _, err := TranslateBucket("b", []byte(document)); err == nil && text != nil {
			p, err := access.ReadPolicy(text, "b")
			if user, _ := access.NewIdentity("bob", nil); err != nil || access.Allowed(user, p, request.GetObject, "b", "a") {
				t.Errorf("%s: %v", text, err)
			}
		}
		got, err := Translate([]byte(document), maxBytes)
		for i := 0; err == nil && i < len(got.Documents); i++ {
			if _, err := access.ReadUserPolicy(got.Documents[i]); err != nil || len(got.Documents[i]) > maxBytes {
				t.Errorf("%s: %v", got.Documents[i], err)
			}
		}
	})
}
