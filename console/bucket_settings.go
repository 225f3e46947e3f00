package console

import (
	"bytes"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weed/internal/ops/gateway"
	"weed/internal/text/jsonfile"
)

// A settingsTab is one tab of a bucket's settings.
type settingsTab struct {
	title    string
	sections []section[*place]
}

// bucketSettings are the boxes on the page Settings of a bucket.
var bucketSettings = []settingsTab{
	{"Access", []section[*place]{
		{name: "access", title: "Access", show: showAccess, save: saveAccess},
		{name: "acls", title: "ACLs", show: showACLs, save: saveACLs},
		{name: "policy", title: "Bucket policy", show: showPolicy, save: savePolicy},
		{name: "cors", title: "CORS", show: showCORS, save: saveCORS},
	}},
	{"Website", []section[*place]{
		{name: "website", title: "Website", show: showWebsite, save: saveWebsite},
	}},
	{"Protection", []section[*place]{
		{name: "versioning", title: "Versioning", show: showVersioning, save: saveVersioning},
		{name: "lock", title: "Object lock", show: showLocking, save: saveLocking},
		{name: "encryption", title: "Encryption", show: showEncryption, save: saveEncryption},
		{name: "copies", title: "Copies", adminOnly: true, show: showBucketCopies, save: saveBucketCopies},
	}},
	{"Lifecycle", []section[*place]{
		{name: "lifecycle", title: "Lifecycle rules", show: showLifecycle, save: saveLifecycle},
	}},
	{"Events", []section[*place]{
		{name: "events", title: "Events", show: showEvents, save: saveEvents},
		{name: "site", title: "Second site", adminOnly: true, show: showSite},
		{name: "targets", title: "Event targets", adminOnly: true, show: showTargets},
	}},
	{"General", []section[*place]{
		{name: "quota", title: "Quota", show: showQuota, save: saveQuota},
		tagsSection,
		{name: "delete", title: "Delete the bucket", show: showDeleteBucket, save: deleteBucket},
	}},
}

// settingLink leads to the tab that has a section.
func (p *place) settingLink(section string) string {
	return link("settings", "bucket", p.bucket, "show", section)
}

// settingsTab returns the tab with the section that a form or a link names, or else the first tab.
func (p *place) settingsTab() settingsTab {
	name := p.param("show")
	if p.http.IsPost() {
		name = p.param("do")
	}
	return bucketSettings[max(0, slices.IndexFunc(bucketSettings, func(tab settingsTab) bool {
		return slices.ContainsFunc(tab.sections, func(s section[*place]) bool { return s.name == name })
	}))]
}

func showSettings(p *place) error {
	p.showTabs("Settings")
	if _, err := p.s3.Head(p.asking, p.bucket, ""); gateway.HasStatus(err, http.StatusNotFound) {
		return &refusal{http.StatusNotFound, "There is no such bucket."}
	} else if err != nil {
		return err
	}
	for _, tab := range bucketSettings {
		p.Subtabs = append(p.Subtabs, cell{Text: tab.title, Link: p.settingLink(tab.sections[0].name)})
	}
	tab := p.settingsTab()
	p.Subtab = tab.title
	showSections(p.visit, p, tab.sections)
	return nil
}

func saveSetting(p *place) error {
	p.Here = p.settingLink(p.param("do")) // the result is shown on the tab of the form
	return saveSection(p.visit, p, p.settingsTab().sections)
}

// policy returns the bucket's policy with indentation, or "" if it has none.
func (p *place) policy() (string, error) {
	r := p.sub("policy")
	r.Method = http.MethodGet
	text, err := p.s3.Do(p.asking, r)
	return indented(text), gateway.Optional(err)
}

func indented(text []byte) string {
	var out bytes.Buffer
	if json.Indent(&out, bytes.TrimSpace(text), "", "  ") != nil {
		return string(text)
	}
	return out.String()
}

func (p *place) setPolicy(text string) error {
	r := p.sub("policy")
	if text == "" {
		return p.s3.Delete(p.asking, r)
	}
	return p.s3.Put(p.asking, r, []byte(text))
}

// accessOptions are the policies that the box Access can set.
func accessOptions(bucket string) options[string] {
	resource, _ := json.Marshal("arn:aws:s3:::" + bucket + "/*") // a string has no error
	public := fmt.Appendf(nil, `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":%s}]}`, resource)
	return options[string]{{"Private: only with a key or a share link", ""}, {"Public: anybody can download objects", indented(public)}}
}

// currentAccess returns the index in accessOptions, or -1 if the bucket has a policy of its own.
func (p *place) currentAccess() (int, error) {
	policy, err := p.policy()
	return slices.IndexFunc(accessOptions(p.bucket), func(o option[string]) bool { return o.value == policy }), err
}

const customPolicy = "This bucket has a custom policy. Change its access under “Bucket policy”."

func showAccess(p *place, box *panel) error {
	box.State = accessCell(p.asking, p.s3, p.bucket)
	switch i, err := p.currentAccess(); {
	case gateway.HasStatus(err, http.StatusForbidden):
		box.Help, box.Button = "Your key may not change the access.", ""
	case err != nil:
		return err
	case i < 0:
		box.Help, box.Button = customPolicy, ""
	default:
		box.Help = "In a public bucket, anybody who knows the name of an object can download it. Listing and writing still need a key."
		if i == 0 && box.State.Class == warning {
			box.Help = "The user “anonymous” has rights in this bucket. Remove those rights to make the bucket private."
		}
		box.Fields = []field{accessOptions(p.bucket).field("access", "Who can read", i)}
	}
	return nil
}

func saveAccess(p *place) (string, error) {
	policy, err := accessOptions(p.bucket).chosen(p.visit, "access")
	if err != nil {
		return "", err
	}
	if i, err := p.currentAccess(); err != nil {
		return "", err
	} else if i < 0 { // it was set after the page was loaded, and may deny something
		return "", &refusal{http.StatusConflict, customPolicy}
	}
	return "The access was saved.", p.setPolicy(policy)
}

func showPolicy(p *place, box *panel) error {
	policy, err := p.policy()
	box.Help = "An S3 bucket policy as JSON. An empty text removes the policy."
	box.Fields = []field{{Name: "policy", Label: "Policy", Value: policy, Lines: 8}}
	return err
}

func savePolicy(p *place) (string, error) {
	return "The policy was saved.", p.setPolicy(strings.TrimSpace(p.param("policy")))
}

// corsRule has the names of AWS in both forms: JSON for people, and XML for the gateway.
type corsRule struct {
	ID             string   `json:"ID,omitempty" xml:",omitempty"`
	AllowedOrigins []string `json:"AllowedOrigins" xml:"AllowedOrigin"`
	AllowedMethods []string `json:"AllowedMethods" xml:"AllowedMethod"`
	AllowedHeaders []string `json:"AllowedHeaders,omitempty" xml:"AllowedHeader"`
	ExposeHeaders  []string `json:"ExposeHeaders,omitempty" xml:"ExposeHeader"`
	MaxAgeSeconds  *int     `json:"MaxAgeSeconds,omitempty" xml:",omitempty"`
}

type corsRules struct {
	XMLName xml.Name   `xml:"CORSConfiguration"`
	Rules   []corsRule `xml:"CORSRule"`
}

func showCORS(p *place, box *panel) error {
	var cors corsRules
	err := gateway.Optional(p.s3.GetXML(p.asking, p.sub("cors"), &cors))
	var text []byte
	if len(cors.Rules) > 0 {
		text, err = json.MarshalIndent(cors.Rules, "", "  ")
	}
	box.Help = `The web sites whose scripts may use this bucket. Example: [{"AllowedOrigins": ["https://example.com"], "AllowedMethods": ["GET", "PUT"], "AllowedHeaders": ["*"]}]`
	box.Fields = []field{{Name: "rules", Label: "Rules as JSON", Value: string(text), Lines: 6}}
	return err
}

// readCORS takes a list of rules, or the aws CLI's object around such a list. An empty text has no rules.
func readCORS(text string) ([]corsRule, error) {
	var all struct {
		Rules []corsRule `json:"CORSRules"`
	}
	var err error
	if trimmed := strings.TrimSpace(text); strings.HasPrefix(trimmed, "{") {
		if err = jsonfile.Decode([]byte(text), &all); err == nil && all.Rules == nil {
			err = errors.New("CORSRules is missing")
		}
	} else if trimmed != "" {
		err = jsonfile.Decode([]byte(text), &all.Rules)
	}
	if err != nil {
		return nil, badInput(`The CORS rules must be a JSON list like the example, or {"CORSRules": LIST}: ` + err.Error())
	}
	return all.Rules, nil
}

func saveCORS(p *place) (string, error) {
	rules, err := readCORS(p.param("rules"))
	if err != nil {
		return "", err
	}
	if len(rules) == 0 {
		return "The CORS rules were removed.", p.s3.Delete(p.asking, p.sub("cors"))
	}
	return "The CORS rules were saved.", p.s3.PutXML(p.asking, p.sub("cors"), corsRules{Rules: rules})
}

// tagsSection serves buckets and objects.
var tagsSection = section[*place]{name: "tags", title: "Tags",
	show: func(p *place, box *panel) error {
		tags, err := p.s3.Tags(p.asking, p.bucket, p.key)
		box.Help, box.Fields = "Clear a name to remove its tag.", []field{pairsField("tag", tags)}
		return err
	},
	save: func(p *place) (string, error) {
		return "The tags were saved.", p.s3.SetTags(p.asking, p.bucket, p.key, p.pairs("tag"))
	},
}

func showDeleteBucket(_ *place, box *panel) error {
	box.Help, box.Button, box.Danger = "Only an empty bucket can be deleted. Its settings are deleted with it.", "Delete bucket", true
	box.Fields = []field{{Name: "confirm", Label: "Type the name of the bucket", Required: true}}
	return nil
}

func deleteBucket(p *place) (string, error) {
	if strings.TrimSpace(p.param("confirm")) != p.bucket {
		return "", badInput("Type " + p.bucket + " to delete this bucket.")
	}
	if err := p.s3.Delete(p.asking, gateway.Request{Bucket: p.bucket}); gateway.HasStatus(err, http.StatusConflict) {
		return "", p.explainNotEmpty(err)
	} else if err != nil {
		return "", err
	}
	return "", p.done(link("buckets"), notice{Text: "The bucket " + p.bucket + " was deleted."})
}
