package s3

import (
	"strings"
	"testing"

	"weed/internal/meta/format"
)

const (
	dropSlash = "<LeadingSlash><Drop>true</Drop></LeadingSlash>"
	keepSlash = "<LeadingSlash><Drop>false</Drop></LeadingSlash>"
)

func startRaised(t *testing.T, cfg Config) *gateway {
	t.Helper()
	g := start(t, cfg)
	g.as(rootKey, "GET", "/bkt?leading-slash", "").want(200, "<Drop>false<") // the first format can't hold the setting
	g.as(rootKey, "DELETE", "/bkt", "").want(204, "")
	if err := format.Raise(t.Context(), g.store, g.store); err != nil {
		t.Fatal(err)
	}
	g.as(rootKey, "PUT", "/bkt", "").want(200, "")
	return g
}

func TestLeadingSlashIsDropped(t *testing.T) {
	g := startRaised(t, Config{DropsSlash: true})
	g.as(rootKey, "GET", "/bkt?leading-slash", "").want(200, "<Drop>true<")
	g.as(rootKey, "PUT", "/bkt/up/a", "a").want(200, "")
	g.as(rootKey, "PUT", "/bkt///up/b", "b").want(200, "")
	g.holds("/bkt//up/a", "a")
	g.holds("/bkt/up/b", "b")
	g.as(rootKey, "PUT", "/bkt//c", "", "x-amz-copy-source: /bkt//up/a").want(200, "")
	g.holds("/bkt/c", "a")
	g.as(rootKey, "POST", "/bkt//m?uploads", "").want(200, "<Key>m<")
	g.as(rootKey, "PUT", "/bkt//", "x").want(400, "leading slash")
	g.as(rootKey, "DELETE", "/bkt//c", "").want(204, "")
	g.as(rootKey, "POST", "/bkt?delete", "<Delete><Object><Key>/up/a</Key></Object></Delete>").want(200, "<Deleted><Key>up/a<")
	if listing := g.as(rootKey, "GET", "/bkt", "").want(200, "<Key>up/b<").body; strings.Count(listing, "<Key>") != 1 {
		t.Errorf("only up/b should be left: %s", listing)
	}
}

func TestRightsAreJudgedOnTheKeyWithoutItsSlash(t *testing.T) {
	g := startRaised(t, Config{DropsSlash: true})
	g.as(rootKey, "PUT", "/bkt/secret/a", "a").want(200, "")
	g.setPolicy("Deny s3:* bkt/secret/*")
	for _, method := range []string{"GET", "PUT", "DELETE"} {
		g.as(rootKey, method, "/bkt//secret/a", "").want(403, "")
	}
	g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: /bkt//secret/a").want(403, "")
	g.as(rootKey, "POST", "/bkt?delete", "<Delete><Object><Key>/secret/a</Key></Object></Delete>").want(200, "AccessDenied")
	g.as(rootKey, "GET", "/bkt?explain&x-user="+rootKey.AccessKey+"&x-action=s3:GetObject&x-key=/secret/a", "").want(200, "<Allowed>false<")

	g.setPolicy(`Deny s3:PutObject bkt/* , "Condition": {"StringLike": {"s3:x-amz-copy-source": "bkt/secret/*"}}`)
	g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: /bkt//secret/a").want(403, "")
	g.holds("/bkt/secret/a", "a")
}

func TestSlashSettingIsRefusedWhileKeysHaveASlash(t *testing.T) {
	g := startRaised(t, Config{})
	set := func(document string) *answer { return g.as(rootKey, "PUT", "/bkt?leading-slash", document) }
	set("<LeadingSlash/>").want(400, "true or false")
	g.as(rootKey, "PUT", "/bkt//a", "a").want(200, "")
	set(dropSlash).want(400, "/a")
	g.holds("/bkt//a", "a")
	g.as(rootKey, "DELETE", "/bkt//a", "").want(204, "")
	set(dropSlash).want(200, "")
	set(keepSlash).want(200, "")
	g.as(rootKey, "GET", "/bkt?leading-slash", "").want(200, "<Drop>false<")

	_, upload, _ := strings.Cut(g.as(rootKey, "POST", "/bkt//open?uploads", "").want(200, "").body, "<UploadId>")
	upload, _, _ = strings.Cut(upload, "<")
	set(dropSlash).want(400, "/open")
	g.as(rootKey, "DELETE", "/bkt//open?uploadId="+upload, "").want(204, "")

	g.as(rootKey, "PUT", "/bkt?versioning", enable).want(200, "")
	g.as(rootKey, "PUT", "/bkt//hidden", "a").want(200, "")
	g.as(rootKey, "DELETE", "/bkt//hidden", "").want(204, "")
	set(dropSlash).want(400, "/hidden")
}

func TestDroppedSlashDisablesNoDeny(t *testing.T) {
	g := startRaised(t, Config{})
	g.setPolicy("Deny s3:GetObject bkt//private/*")
	policy := g.as(rootKey, "GET", "/bkt?policy", "").want(200, "").body
	g.as(rootKey, "PUT", "/bkt?leading-slash", dropSlash).want(400, "one slash")
	g.setPolicy("Deny s3:GetObject bkt/private/*")
	g.as(rootKey, "PUT", "/bkt?leading-slash", dropSlash).want(200, "")
	g.as(rootKey, "PUT", "/bkt?policy", policy).want(400, "one slash")
}
