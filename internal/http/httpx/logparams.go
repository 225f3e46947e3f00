package httpx

import (
	"regexp"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"
)

// maxParamName is longer than the names that the servers know, and shorter than any token or signature.
const maxParamName = 30

// harmlessParams are the parameters whose values the audit log shows. The list names what is harmless, and not what is secret, because
// a damaged link has its signature under a name that nobody expects, such as amp;X-Amz-Signature.
var harmlessParams = strings.Fields(`
	after all bucket cm code collection confirm count countChunks cp.from damaged dataCenter dataNode dir disk do down dry fid fileId fix force
	from fsync garbageThreshold generation graceSeconds id keep limit machine maxDelete maxMB mode moveDangling mv.from name offset op path
	peer policy prefix rack readonly recursive replication scheme server shard shards to ts ttl undo verify volumeId

	Action Version accessKey delimiter group list-type partNumber start-after status uploadId versionId x-id`)

// auditParams returns the names of parameters, and the values of the harmless ones.
func auditParams(args *fasthttp.Args) string {
	var public fasthttp.Args
	for name, value := range args.All() {
		if slices.Contains(harmlessParams, string(name)) {
			public.AddBytesKV(name, value)
		} else if len(name) <= maxParamName {
			public.AddBytesKNoValue(name)
		}
	}
	return public.String()
}

// paramNames returns the names in a query. All values stay out: any of them may be a token, or a link that has one.
func paramNames(args *fasthttp.Args) string {
	var names []string
	for name := range args.All() {
		if len(name) <= maxParamName {
			names = append(names, string(name))
		}
	}
	return strings.Join(names, "&")
}

var strayCredential = regexp.MustCompile(`(?i)((?:signature|security-token|jwt)(?:=|%(?:25)*3D)).*`)

// withoutLink cuts a text of a refused request after the name of a signature or a token. A link that was encoded once too often has
// them in its path, or in the value of its first parameter. The text of an accepted request stays whole, because it names what was changed.
func withoutLink(text string, status int) string {
	if status < fasthttp.StatusBadRequest {
		return text
	}
	return strayCredential.ReplaceAllString(text, "$1")
}
