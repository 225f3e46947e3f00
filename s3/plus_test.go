package s3

import "testing"

func TestPlusInACopySource(t *testing.T) {
	g := start(t, Config{})
	for _, key := range []string{"only%20space", "only%2Bplus", "both%20x", "both%2Bx", "a%20b%2Bc", "a%20b%20c"} {
		g.as(rootKey, "PUT", "/bkt/"+key, key).want(200, "")
	}
	for source, want := range map[string]string{"only+space": "only%20space", "only+plus": "only%2Bplus", "both+x": "both%20x", "both%2Bx": "both%2Bx",
		"a+b%2Bc": "a%20b%2Bc", "a%20b+c": "a%20b%2Bc", "only+space?versionId=null": "only%20space"} {
		g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: bkt/"+source).want(200, "")
		g.holds("/bkt/copy", want)
	}
	g.as(rootKey, "PUT", "/bkt/copy", "", "x-amz-copy-source: bkt/only%2Bspace").want(404, "NoSuchKey")
	const replace = "x-amz-metadata-directive: REPLACE"
	g.as(rootKey, "PUT", "/bkt/only%2Bplus", "", "x-amz-copy-source: bkt/only+plus", replace).want(200, "")
	g.as(rootKey, "PUT", "/bkt/both%2Bx", "", "x-amz-copy-source: bkt/both+x", replace).want(400, "a plus sign as %2B")
	g.holds("/bkt/both%2Bx", "both%2Bx")
}

func TestRightsAreJudgedOnTheKeyThatAPlusMeans(t *testing.T) {
	g := start(t, Config{})
	for _, key := range []string{"a%20b/space", "a%2Bb/plus", "a%20b/both", "a%2Bb/both"} {
		g.as(rootKey, "PUT", "/bkt/shared/"+key, key).want(200, "")
	}
	const ifSource = `Deny s3:PutObject bkt/* , "Condition": {"StringLike": {"s3:x-amz-copy-source": `
	for _, c := range []struct{ policy, allowed, refused, folder string }{
		{`Deny s3:GetObject bkt/shared/a\u0020b/*`, "plus", "space", "a%2Bb/"},
		{ifSource + `"bkt/shared/a b/*"}}`, "plus", "space", "a%2Bb/"},
		{`Deny s3:GetObject bkt/shared/a+b/*`, "space", "plus", "a%20b/"},
		{ifSource + `"bkt/shared/a+b/*"}}`, "space", "plus", "a%20b/"},
	} {
		g.setPolicy(c.policy)
		copyOf := func(name string) *answer {
			return g.as(al, "PUT", "/bkt/home/al/copy", "", "x-amz-copy-source: bkt/shared/a+b/"+name)
		}
		for _, name := range []string{c.allowed, "both"} {
			copyOf(name).want(200, "")
			g.holds("/bkt/home/al/copy", c.folder+name)
		}
		copyOf(c.refused).want(copyOf("missing").status, "<Error>")
	}
}
