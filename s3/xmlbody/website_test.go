package xmlbody

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"weed/s3/s3err"
)

const websiteIndex = "<IndexDocument><Suffix>index.html</Suffix></IndexDocument>"

// secondRule returns a configuration whose first rule is right.
func secondRule(rule string) string {
	return websiteIndex + "<RoutingRules><RoutingRule><Redirect><Protocol>https</Protocol></Redirect></RoutingRule><RoutingRule>" + rule + "</RoutingRule></RoutingRules>"
}

func manyRules(n int) string {
	return websiteIndex + "<RoutingRules>" + strings.Repeat("<RoutingRule><Redirect><HostName>a</HostName></Redirect></RoutingRule>", n) + "</RoutingRules>"
}

var (
	rightWebsites = []string{
		websiteIndex + "<ErrorDocument><Key> a &amp; b </Key></ErrorDocument>",
		"<RedirectAllRequestsTo><HostName>example.com:8443/blog</HostName><Protocol>https</Protocol></RedirectAllRequestsTo>",
		secondRule("<Condition><KeyPrefixEquals></KeyPrefixEquals></Condition><Redirect><ReplaceKeyPrefixWith></ReplaceKeyPrefixWith></Redirect>"),
		manyRules(50),
	}
	wrongWebsites = map[string]string{
		"": "IndexDocument Suffix must be provided",
		"<IndexDocument><Suffix>a/b</Suffix></IndexDocument>":                                  "IndexDocument Suffix is not well formed",
		websiteIndex + "<ErrorDocument/>":                                                      "ErrorDocument Key is not well formed",
		websiteIndex + "<RedirectAllRequestsTo><HostName>a</HostName></RedirectAllRequestsTo>": "can't stand beside",
		"<RedirectAllRequestsTo/>":                                                             "HostName is missing (in RedirectAllRequestsTo)",
		"<RedirectAllRequestsTo><HostName>https://a</HostName></RedirectAllRequestsTo>":        "without a protocol (in RedirectAllRequestsTo)",
		manyRules(0):               "has no RoutingRule",
		manyRules(51):              "limited to 50",
		secondRule(""):             "Redirect is missing or empty (in RoutingRule 2)",
		secondRule("<Condition/>"): "Condition needs",
		secondRule("<Redirect><Key/></Redirect>"):                                                         "Key in Redirect is not known here (in RoutingRule 2)",
		secondRule("<Redirect><HostName>a&#xa;b</HostName></Redirect>"):                                   "HostName",
		secondRule("<Redirect><Protocol>ftp</Protocol></Redirect>"):                                       "automatically (in RoutingRule 2)",
		secondRule("<Redirect><ReplaceKeyWith/><ReplaceKeyPrefixWith/></Redirect>"):                       "not both (in RoutingRule 2)",
		secondRule("<Redirect><HttpRedirectCode>300</HttpRedirectCode></Redirect>"):                       "except 300 (in RoutingRule 2)",
		secondRule("<Redirect><HttpRedirectCode>200</HttpRedirectCode></Redirect>"):                       "needs ReplaceKeyWith",
		secondRule("<Condition><HttpErrorCodeReturnedEquals>0</HttpErrorCodeReturnedEquals></Condition>"): "4XX or 5XX (in RoutingRule 2)",
	}
)

func websiteOf(inner string) string {
	return "<WebsiteConfiguration" + namespace + ">" + inner + "</WebsiteConfiguration>"
}

func TestWebsite(t *testing.T) {
	for _, inner := range rightWebsites {
		w, err := ReadWebsite(strings.NewReader(websiteOf(inner)))
		if err != nil {
			t.Errorf("%s: %v", inner, err)
		} else if got := string(w.AppendXML(nil)); got != header+websiteOf(inner) {
			t.Errorf("%s reads back as %s", inner, got)
		}
	}
	for inner, want := range wrongWebsites {
		if _, err := ReadWebsite(strings.NewReader(websiteOf(inner))); err == nil || s3err.From(err).Code.Status() != 400 || !strings.Contains(s3err.From(err).Text(), want) {
			t.Errorf("%.300s: %v, want %q", inner, err, want)
		}
	}
}

func FuzzWebsite(f *testing.F) {
	for _, inner := range rightWebsites[:3] {
		f.Add(websiteOf(inner))
	}
	for inner := range wrongWebsites {
		f.Add(websiteOf(inner))
	}
	f.Fuzz(func(t *testing.T, text string) {
		w, err := ReadWebsite(strings.NewReader(text))
		if err != nil {
			if s3err.From(err).Code.Status() != 400 {
				t.Fatal(err)
			}
			return
		}
		var stored Website
		encoded, _ := json.Marshal(w)
		if err := json.Unmarshal(encoded, &stored); err != nil {
			t.Fatal(err)
		}
		document := stored.AppendXML(nil)
		if again, err := ReadWebsite(bytes.NewReader(document)); len(document) <= MaxWebsiteBytes && (err != nil || !reflect.DeepEqual(again, w)) {
			t.Errorf("%+v became %+v, %v", w, again, err)
		}
	})
}
