package access

import (
	"strings"
	"testing"

	"weed/s3/request"
)

// The identity is the third al. The first had the id al, and the second al~second.
func TestStatementsAboutEarlierIDs(t *testing.T) {
	const all = `"Resource": "arn:aws:s3:::photos/*"`
	condition := func(operator, key, value string) string {
		return anyone + all + `, "Condition": {"` + operator + `": {"` + key + `": "` + value + `"}}`
	}
	for _, c := range []struct {
		statement, key string
		allows, denies bool
	}{
		{`"Principal": "al", ` + all, "k", true, true},
		{`"Principal": {"CanonicalUser": "al~third2"}, ` + all, "k", true, true},
		{`"Principal": {"CanonicalUser": "al"}, ` + all, "k", false, true},
		{`"Principal": {"CanonicalUser": "al~second"}, ` + all, "k", false, true},
		{`"Principal": {"CanonicalUser": "bo~second"}, ` + all, "k", false, false},
		{`"NotPrincipal": {"CanonicalUser": "al"}, ` + all, "k", false, true},
		{`"NotPrincipal": {"CanonicalUser": "al~third2"}, ` + all, "k", false, false},
		{condition("StringEquals", "aws:userid", "al"), "k", false, true},
		{condition("StringEquals", "aws:userid", "al~second"), "k", false, true},
		{condition("StringLike", "aws:userid", "?l"), "k", false, true},
		{condition("StringEquals", "aws:userid", "bo"), "k", false, false},
		{condition("StringNotEquals", "aws:userid", "al"), "k", false, true},
		{condition("StringNotEquals", "aws:userid", "al~third2"), "k", false, false},
		{condition("StringEquals", "aws:referer", "${aws:userid}"), "k", false, true},
		{anyone + `"Resource": "arn:aws:s3:::photos/${aws:userid}/*"`, "al~third2/k", true, true},
		{anyone + `"Resource": "arn:aws:s3:::photos/${aws:userid}/*"`, "al/k", false, true},
		{anyone + `"Resource": "arn:aws:s3:::photos/${aws:userid}/*"`, "al~second/k", false, true},
		{anyone + `"NotResource": "arn:aws:s3:::photos/${aws:userid}/*"`, "al/k", false, true},
		{anyone + `"NotResource": "arn:aws:s3:::photos/${aws:userid}/*"`, "al~third2/k", false, false},
		{anyone + `"Resource": "arn:aws:s3:::photos/al/*"`, "al~third2/k", false, false},
	} {
		who, facts := &Identity{Name: "al", Account: "al~third2"}, typed{"aws:referer": "al"}
		decide := func(effect string) Decision {
			return Decide(who, policy(t, `{"Effect": "`+effect+`", "Action": "s3:GetObject", `+c.statement+`}`).For(facts), request.GetObject, Current, "photos", c.key)
		}
		if allows, denies := decide("Allow").Allowed, decide("Deny").Denied(); allows != c.allows || denies != c.denies {
			t.Errorf("%s for %s: an Allow applies: %v, a Deny: %v", c.statement, c.key, allows, denies)
		}
	}
}

func TestNameOf(t *testing.T) {
	for id, want := range map[string]string{"al": "al", "al~k3f7qa": "al", "corp~k3f7qa:al": "corp:al", "al~x": "al~x", "~k3f7qa": "~k3f7qa", "corp~k3f7qa:a~bcdefg": "corp:a~bcdefg"} {
		if got := NameOf(id); got != want {
			t.Errorf("%s: %s", id, got)
		}
	}
	web := &Identity{Name: "corp:al", Account: "corp~third2:al"}
	if got := web.withoutSuffixes("home/corp~second:al/corp~x"); got != "home/corp:al/corp~x" || strings.Contains(web.withoutSuffixes(web.Account), SuffixMark) {
		t.Error(got)
	}
}
