package console

import (
	"cmp"
	"net/http"
	"slices"
	"strings"

	"weed/s3/xmlbody"
)

type siteKind int

const (
	noSite siteKind = iota
	plainSite
	singlePageSite
)

var siteKinds = options[siteKind]{{"No website", noSite}, {"A website", plainSite}, {"A single-page application: a missing path gets the index", singlePageSite}}

func showWebsite(p *place, box *panel) error {
	site, url, err := p.s3.Website(p.asking, p.bucket)
	if err != nil {
		return err
	}
	box.State = accessCell(p.asking, p.s3, p.bucket)
	box.Help = "Browsers get the pages of this bucket from the gateway's port for websites. A website shows only the objects that are public."
	kind := plainSite
	switch {
	case site == nil:
		kind, site = noSite, &xmlbody.Website{Index: "index.html", Error: "404.html"}
	case url == "":
		box.Problem = "The gateway has no port for websites. Start the server with -s3.website.port."
	default:
		box.Facts = []fact{{Name: "Address", Value: url}}
	}
	if site.RedirectAll != nil {
		box.Facts = append(box.Facts, fact{Name: "Redirects all requests to", Value: site.RedirectAll.Host})
		box.Fields, box.Button, box.Danger = []field{{Name: "kind", Value: siteKinds[noSite].label}}, "Remove the redirect", true
		return nil
	}
	if site.IsSinglePage() {
		kind = singlePageSite
	}
	if site.SetSinglePage(false); len(site.Rules) > 0 {
		box.Help += " The routing rules that an S3 client has set stay."
	}
	box.Fields = []field{siteKinds.field("kind", "Serve as", int(kind)),
		{Name: "index", Label: "Index document", Value: site.Index, Hint: "index.html"},
		{Name: "error", Label: "Error document", Value: site.Error}}
	if access, err := p.currentAccess(); err == nil && access == 0 {
		box.Fields = append(box.Fields, field{Name: "public", Label: "Access",
			Checks: []check{{Value: "yes", Label: "Make all objects of this bucket public", On: kind == noSite}}})
	}
	return nil
}

func saveWebsite(p *place) (string, error) {
	kind, err := siteKinds.chosen(p.visit, "kind")
	if err != nil {
		return "", err
	}
	if kind == noSite {
		return "The bucket is not a website. Its access was not changed.", p.s3.Delete(p.asking, p.sub("website"))
	}
	site, _, err := p.s3.Website(p.asking, p.bucket)
	if err != nil {
		return "", err
	}
	if site == nil || site.RedirectAll != nil {
		site = &xmlbody.Website{}
	}
	site.Index, site.Error = cmp.Or(strings.TrimSpace(p.param("index")), "index.html"), strings.TrimSpace(p.param("error"))
	site.SetSinglePage(kind == singlePageSite)
	publish := slices.Contains(p.params("public"), "yes")
	if publish {
		if access, err := p.currentAccess(); err != nil {
			return "", err
		} else if access < 0 { // it was set after the page was loaded, and may deny something
			return "", &refusal{http.StatusConflict, customPolicy}
		}
	}
	// The configuration comes first. If the store refuses it, the bucket stays private.
	if err := p.s3.Put(p.asking, p.sub("website"), site.AppendXML(nil)); err != nil || !publish {
		return "The website was saved.", err
	}
	if err := p.setPolicy(accessOptions(p.bucket)[1].value); err != nil {
		why := refusalOf(err)
		return "", &refusal{why.status, "The website was saved, but the bucket is still private. " + why.text}
	}
	return "The website was saved, and the bucket is public.", nil
}
