package s3

import (
	"fmt"
	"strings"
	"testing"

	"weed/internal/test/thin"
)

func TestPolicyARNs(t *testing.T) {
	a := startAccounts(t)
	var arns []string
	for i := range 11 {
		arns = append(arns, fmt.Sprintf("PolicyArns.member.%d.arn=arn:aws:iam::aws:policy/AmazonS3FullAccess", i+1))
	}
	a.call(rootKey, "sts", "AssumeRole", arns[:10]...).want(200, "")
	a.call(rootKey, "sts", "AssumeRole", arns...).want(400, "at most 10")
	a.call(rootKey, "sts", "AssumeRole", arns[0], arns[2]).want(400, "each number once")
}

// Each key may have an expensive policy judged once. The keys of one request may not.
func TestDeleteObjectsSharesOneBudget(t *testing.T) {
	a := startAccounts(t)
	pattern := `"arn:aws:s3:::*` + strings.Repeat("a?", 250) + `b*"`
	key := a.call(rootKey, "sts", "AssumeRole", `Policy={"Statement": {"Effect": "Allow", "Action": "s3:*", "NotResource": [`+strings.Repeat(pattern+",", 5)+pattern+`]}}`).key()
	one := "<Object><Key>" + strings.Repeat("a", 1000) + "</Key></Object>"
	got := a.as(key, "POST", "/bkt?delete", "<Delete>"+strings.Repeat(one, 100)+"</Delete>").want(200, "").body
	if deleted := strings.Count(got, "<Deleted>"); deleted == 0 || deleted > 20 || deleted+strings.Count(got, "<Code>AccessDenied") != 100 {
		t.Errorf("%d of 100 keys were judged", deleted)
	}
}

func TestParsedSettingsAreBounded(t *testing.T) {
	thin.Omit(t)
	g := start(t, Config{})
	const buckets = 80
	policy := `{"Statement": {"Effect": "Deny", "Principal": "bo", "Action": "s3:*", "Resource": "*", "Condition": {"StringLike": {"aws:Referer": [` +
		strings.Repeat("1,", 10_000) + `1]}}}}`
	for i := range buckets {
		name := fmt.Sprint("/bucket", i)
		g.as(rootKey, "PUT", name, "").want(200, "")
		g.as(rootKey, "PUT", name+"?policy", policy).want(204, "")
	}
	for i := range buckets {
		g.as(rootKey, "HEAD", fmt.Sprint("/bucket", i), "").want(200, "")
	}
	var held int64
	for i := range buckets {
		if in, found := g.server.settings.Recent(fmt.Sprint("bucket", i)); found {
			held += int64(in.Policy.Bytes())
		}
	}
	if held == 0 || held > 64<<20 {
		t.Errorf("the policies hold %d bytes", held)
	}
}
