package sweep

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

// A word in braces stands for something of the running store: see store.words.

const userPolicy = `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}]}`

// usualValues let a request pass the first checks of its handler. Names are in lower case. A parameter without a usual
// value is sent only when it is the one that varies.
var usualValues = map[string]string{
	"volumeid": "{volumeId}", "id": "{volumeId}", "volume": "{volumeId}", "fid": "{fid}", "tus": "{tus}", "name": "spare",
	"server": "{volume}", "peer": "{master}", "primary": "{volume}", "members": "{volume}", "address": "{volume}",
	"url": "http://{stub}", "endpoint": "http://{stub}", "issuer": "http://{stub}", "audiences": "sweep", "site": "spare",
	"dir": "{dir}/data", "path": "{dir}/files/a", "folder": "{dir}/files", "index": "index.html", "upload-length": "100", "upload-offset": "0",
	"bucket": "photos", "key": "object", "pick": "object", "arn": "arn:aws:s3:::photos", "confirmed": "1",
	"readonly": "false", "losses": "1", "shard": "0", "number": "0", "epoch": "1", "copies": "1", "sequence": "1", "incarnation": "1", "role": "filer",
	"username": "spare", "groupname": "spare", "policyname": "spare", "policyarn": "{policy}", "policydocument": userPolicy, "document": userPolicy,
	"accesskeyid": "{accessKey}", "tags.member.1.key": "a", "tags.member.1.value": "b", "tagkeys.member.1": "a", "rolesessionname": "sweep",
	"webidentitytoken": "e30.e30.e30", "x-time": "{time}", "x-user": "spare", "x-action": "s3:GetObject", "x-amz-object-attributes": "ETag",
}

// usualAt replace usualValues for the routes whose names match a pattern.
var usualAt = []struct {
	routes *regexp.Regexp
	values map[string]string
}{
	{regexp.MustCompile(`^(master|volume) `), map[string]string{"url": "{volume}", "to": "{stub}", "policy": "off", "replication": "000", "count": "1"}},
	{regexp.MustCompile(`^volume /internal`), map[string]string{"server": "", "offset": "0", "length": "8"}},
	{regexp.MustCompile(`/col/delete|/ui/collection`), map[string]string{"collection": "spare"}},
	{regexp.MustCompile(`/vol/move|do=move`), map[string]string{"from": "{volume}", "to": "{stub}"}},
	{regexp.MustCompile(`do=(drain|undrain|lead)|/ui/server$`), map[string]string{"name": "{volume}"}},
	{regexp.MustCompile(`do=(readonly|writable|replicate|check)|/ui/volume$`), map[string]string{"name": "{volumeId}"}},
	{regexp.MustCompile(`actions do=(count|rename|delete)`), map[string]string{"name": "{dir}/files/a", "to": "{dir}/files/b"}},
	{regexp.MustCompile(`/ui/files`), map[string]string{"path": "{dir}/files"}},
	{regexp.MustCompile(`/ui/login`), map[string]string{"key": "monitor", "secret": secretKey}},
	{regexp.MustCompile(`^console `), map[string]string{"replace": "1", "period": "1", "mode": "GOVERNANCE", "target": "{target}", "id": ""}},
	{regexp.MustCompile(`/internal/(stores|seatturn|s3)`), map[string]string{"store": "spare", "location": "{dir}", "machine": "spare", "accesskey": "spare"}},
	{regexp.MustCompile(`/internal/volume/configure`), map[string]string{"epoch": "2"}},
	{regexp.MustCompile(`^s3 `), map[string]string{"id": ""}},
	{regexp.MustCompile(`retention=|legal-hold=|object-lock=|rewind=|versions|do=(hold|retention|lock)`), map[string]string{"bucket": "locked"}},
	{regexp.MustCompile(`^iam `), map[string]string{"path": "", "status": "Active", "versionid": "v1"}},
	{regexp.MustCompile(`Action=Create(User|Group|Policy)$`), map[string]string{"username": "u{serial}", "groupname": "g{serial}", "policyname": "p{serial}"}},
	{regexp.MustCompile(`^mc `), map[string]string{"accesskey": "spare", "secretkey": secretKey, "status": "enabled", "group": "spare", "members": "spare",
		"policies": "spare", "userorgroup": "spare", "isgroup": "false", "action": "restart"}},
	{regexp.MustCompile(`^mc .*(service-account|access-key)$`), map[string]string{"accesskey": "{accessKey}", "status": ""}},
}

// word returns the last part of a parameter's name, in lower case.
func (p param) word() string {
	return strings.ToLower(strings.TrimPrefix(path.Base(strings.TrimSuffix(p.name, "/[]")), "-"))
}

// usual returns the usual values of a route's parameters.
func (r *route) usual() map[param]string {
	all, name := map[param]string{}, r.String()
	for _, p := range r.params {
		value := usualValues[p.word()]
		for _, at := range usualAt {
			if other, ok := at.values[p.word()]; ok && at.routes.MatchString(name) {
				value = other
			}
		}
		isNumber := value == "{volumeId}" || value == "false" || len(value) == 1
		if fixed, ok := r.fixed[p]; ok {
			all[p] = fixed
		} else if value != "" && p.place != inXML && (p.place != inHeader || strings.Contains(p.name, "-")) && (p.place != inJSON || p.quoted || isNumber) {
			all[p] = value
		}
	}
	return all
}

var (
	numbers = []string{"0", "-1", "2147483647", "9223372036854775807", "18446744073709551615"}
	// texts are no addresses, and no valid names of hosts. As paths they stay below the sweep's directory, because the
	// servers work one level below it.
	texts = []string{"../x", "\x00\xff\r\n%\"<*", strings.Repeat("x", 5000)}
	// addresses are the sweep's own listeners, which speak other protocols than the parameter expects.
	addresses = []string{"{stub}", "{s3}", "{master}", "http://{stub}/" + strings.Repeat("x", 2000)}

	namesAddress = regexp.MustCompile(`server|peer|url|address|endpoint|issuer|primary|member|host|node|leader|master|holder|redirect|origin|referer|` +
		`forwarded|^(from|to|by|near|filer|source)s?$`).MatchString
	namesPath = regexp.MustCompile(`(dir|path|folder|\.from|^file|^location)s?$`).MatchString
)

// absurd returns the values that a parameter gets besides its usual one.
func absurd(p param, usual string) []string {
	switch {
	case p.place == inJSON && !p.quoted:
		return slices.Concat(numbers, []string{"true"})
	case namesPath(p.word()) || strings.HasPrefix(usual, "{dir}"):
		all := []string{"{dir}/files", "{dir}/files/a", "{dir}/files/a/b"}
		for _, text := range texts {
			all = append(all, "{dir}/files/"+text)
		}
		return all
	case strings.HasSuffix(p.word(), "range"):
		return slices.Concat(texts, []string{"bytes=9223372036854775807-", "bytes=0-9223372036854775807", "bytes=-0", "bytes=0-0" + strings.Repeat(",0-", 1000)})
	case p.word() == "from" && usual == "": // the start of a page
		return slices.Concat(numbers, texts)
	case namesAddress(p.word()) || usual == "{volume}":
		return addresses
	}
	return slices.Concat(numbers, texts, []string{"true", "NaN"})
}

// documents are the usual bodies of S3, by subresource. A closing tag needs no name here.
var documents = closeTags(map[string]string{
	"acl":               `<AccessControlPolicy><Owner><ID>the-admin</></><AccessControlList></></>`,
	"cors":              `<CORSConfiguration><CORSRule><AllowedOrigin>*</><AllowedMethod>GET</><MaxAgeSeconds>1</></></>`,
	"delete":            `<Delete><Quiet>false</><Object><Key>other</><VersionId>null</></></>`,
	"encryption":        `<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault><SSEAlgorithm>AES256</></></></>`,
	"leading-slash":     `<LeadingSlash><Drop>false</></>`,
	"legal-hold":        `<LegalHold><Status>OFF</></>`,
	"lifecycle":         lifecycleRules,
	"lifecycle-preview": lifecycleRules,
	"notification":      `<NotificationConfiguration><QueueConfiguration><Id>a</><Queue>{target}</><Event>s3:ObjectTagging:Delete</></></>`,
	"object-lock":       `<ObjectLockConfiguration><ObjectLockEnabled>Enabled</><Rule><DefaultRetention><Mode>GOVERNANCE</><Days>1</></></></>`,
	"ownershipControls": `<OwnershipControls><Rule><ObjectOwnership>BucketOwnerPreferred</></></>`,
	"policy":            strings.Replace(userPolicy, `"Effect"`, `"Principal":"*","Effect"`, 1),
	"publicAccessBlock": `<PublicAccessBlockConfiguration><BlockPublicAcls>true</></>`,
	"quota":             `<BucketQuota><Bytes>0</><Objects>0</></>`,
	"retention":         `<Retention><Mode>GOVERNANCE</><RetainUntilDate>2100-01-01T00:00:00Z</></>`,
	"tagging":           `<Tagging><TagSet><Tag><Key>a</><Value>b</></></></>`,
	"uploadId":          `<CompleteMultipartUpload><Part><PartNumber>1</><ETag>{etag}</></></>`,
	"versioning":        `<VersioningConfiguration><Status>Enabled</></>`,
	"website":           `<WebsiteConfiguration><IndexDocument><Suffix>index.html</></><ErrorDocument><Key>error.html</></></>`,
})

const lifecycleRules = `<LifecycleConfiguration><Rule><ID>a</><Status>Enabled</><Filter><Prefix>o</></><Expiration><Days>9</></>` +
	`<NoncurrentVersionExpiration><NoncurrentDays>9</></></></>`

func closeTags(all map[string]string) map[string]string {
	for name, text := range all {
		var open []string
		all[name] = regexp.MustCompile(`<[^>]*>`).ReplaceAllStringFunc(text, func(tag string) string {
			if tag == "</>" {
				tag, open = "</"+open[len(open)-1], open[:len(open)-1]
			} else {
				open = append(open, tag[1:])
			}
			return tag
		})
	}
	return all
}

func elementsOf(document string) (all []param) {
	for _, tag := range regexp.MustCompile(`<(\w+)>`).FindAllStringSubmatch(document, -1) {
		all = append(all, param{place: inXML, name: tag[1]})
	}
	return all
}

const (
	largeBytes    = 64 << 20
	formType      = "application/x-www-form-urlencoded"
	multipartType = "multipart/form-data; boundary=b"
)

// A largeBody has largeBytes. It is valid as far as a parser has read it, so that only a bound stops the parser.
type largeBody struct {
	name, contentType, begin, end string
	chunked                       bool
}

var largeBodies = []largeBody{
	{name: "form", contentType: formType, begin: "a="},
	{name: "chunked form", contentType: formType, begin: "a=", chunked: true},
	{name: "multipart", contentType: multipartType, begin: "--b\r\nContent-Disposition: form-data; name=\"a\"\r\n\r\n", end: "\r\n--b--\r\n"},
	{name: "JSON", contentType: "application/json", begin: `{"a":"`, end: `"}`},
	{name: "XML", contentType: "application/xml", begin: "<a>", end: "</a>"},
	{name: "binary", contentType: "application/octet-stream", begin: "\xfc\x03\xff\xff\xfb"}, // the length of a message in gob
}
