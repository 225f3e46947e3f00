package s3

import (
	"strings"
	"testing"
)

func TestListingShowsOnlyWhatTheKeyMayRead(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-meta-color: old").want(200, "")
	g.as(rootKey, "PUT", "/bkt/k", "x", "x-amz-meta-color: <blue>", "x-amz-meta-a&b: odd", "x-amz-tagging: kind=a%20b").want(200, "")
	const color, old, tags = "<X-Amz-Meta-Color>&lt;blue&gt;<", "<X-Amz-Meta-Color>old<", "<UserTags>kind=a+b</UserTags>"
	for deny, want := range map[string][]string{
		"s3:PutObject bkt/*":        {color, old, tags},
		"s3:GetObjectVersion bkt/*": {color, tags},
		"s3:GetObjectTagging bkt/*": {color, old},
		"s3:GetObject bkt/k":        {tags},
		`s3:GetObject bkt/* , "Condition": {"StringEquals": {"s3:ExistingObjectTag/kind": "a b"}}`: {old, tags},
	} {
		g.setPolicy("Deny " + deny)
		versions := g.as(rootKey, "GET", "/bkt?versions&metadata=true", "").want(200, "").body
		current := g.as(rootKey, "GET", "/bkt?list-type=2&metadata=true", "").want(200, "").body
		for _, text := range []string{color, old, tags, "odd"} {
			shown := strings.Contains(strings.Join(want, " "), text)
			if strings.Contains(versions, text) != shown || strings.Contains(current, text) != (shown && text != old) {
				t.Errorf("Deny %s: %s should be shown: %t\n%s\n%s", deny, text, shown, versions, current)
			}
		}
	}
}

func TestListingShowsWhatHeadShows(t *testing.T) {
	g := start(t, Config{})
	g.as(rootKey, "PUT", "/bkt/home/k", "x", "x-amz-meta-color: blue", "x-amz-tagging: kind=private").want(200, "")
	for condition, status := range map[string]int{
		`{"StringNotLike": {"s3:prefix": "home/*"}}`:          403,
		`{"StringLike": {"s3:prefix": "home/*"}}`:             200,
		`{"Null": {"s3:max-keys": "true"}}`:                   403,
		`{"StringNotEquals": {"s3:authType": "REST-HEADER"}}`: 200,
	} {
		g.setPolicy(`Deny s3:* bkt/* , "Condition": ` + condition)
		g.as(rootKey, "HEAD", "/bkt/home/k", "").want(status, "")
		for _, kind := range []string{"versions", "list-type=2"} {
			got := g.as(rootKey, "GET", "/bkt?"+kind+"&metadata=true&prefix=home/&max-keys=5", "").want(200, "").body
			if shown := status == 200; strings.Contains(got, "blue") != shown || strings.Contains(got, "private") != shown {
				t.Errorf("Deny %s: HEAD gets %d, and the listing is %s", condition, status, got)
			}
		}
	}
}

func TestExtractIsRefusedOnlyInsideAnArchive(t *testing.T) {
	g := start(t, Config{})
	const extract = "x-minio-extract: true"
	g.as(rootKey, "PUT", "/bkt/a.zip", "x", extract).want(200, "")
	for target, status := range map[string]int{"/a.zip": 200, "?list-type=2&prefix=a": 200, "/a.zip/b": 501, "?list-type=2&prefix=a.zip/": 501} {
		g.as(rootKey, "GET", "/bkt"+target, "", extract).want(status, "")
	}
}

func TestForcedDeletion(t *testing.T) {
	g := start(t, Config{})
	const force = "x-minio-force-delete: true"
	for _, key := range []string{"a", "a-b", "d/", "d/e", "f/"} {
		g.as(rootKey, "PUT", "/bkt/"+key, "x").want(200, "")
	}
	for key, status := range map[string]int{"a": 204, "f/": 204, "d": 501, "d/": 501} {
		g.as(rootKey, "DELETE", "/bkt/"+key, "", force).want(status, "")
	}
	g.holds("/bkt/d/", "x")
	g.setPolicy("Deny s3:ListBucket bkt")
	g.as(rootKey, "DELETE", "/bkt/a-b", "", force).want(501, "x-minio-force-delete")
	g.as(rootKey, "DELETE", "/bkt?policy", "").want(204, "")
	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "DELETE", "/bkt/a-b", "", force).want(501, "--versions")
	g.holds("/bkt/a-b", "x")
}
