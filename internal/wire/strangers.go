package wire

import (
	"fmt"
	"net/url"

	"weed/internal/cluster/clusterid"
)

// HeaderStore has the store id of the server that sends a request. A server of another store responds with 421, and with its own id in this header.
const HeaderStore = "Weed-Store"

// HeaderServer has the name of the volume server that a forwarded write is for. Any other server responds with 421.
const HeaderServer = "Weed-Server"

// HeaderSet has the random id of the set that a fragment belongs to, in decimal. A column of another set refuses the fragment.
const HeaderSet = "Weed-Set"

// CopyQuery returns the query of a request about the copy of a volume that one server has.
func CopyQuery(server string, volume uint32) string {
	return fmt.Sprintf("?volumeId=%d&%s=%s", volume, ServerParam, url.QueryEscape(server))
}

// PathAppeal is where a server posts an Appeal after a master has refused its store id. The response is an AppealVerdict.
const PathAppeal = "/internal/appeal"

// An Appeal describes a server to the masters of another store. They take over its store, let it change to their store, or show it in their status.
type Appeal struct {
	Store    clusterid.Line `json:"store"`
	Server   string         `json:"server"`             // host:port
	Metadata bool           `json:"metadata,omitempty"` // the server is a filer or a gateway
	Empty    bool           `json:"empty,omitempty"`    // it has no volume, no shard and no name
	Beside   string         `json:"beside,omitempty"`   // see clusterid.Pin

	// Missed are the server's own masters that may still exist, because no other master has responded at their addresses.
	Missed []string `json:"missed,omitempty"`
	// Brought says that the operator has given the server only other masters than it had.
	Brought bool `json:"brought,omitempty"`
	// Configured is set by a volume server. It has the addresses of -master, except the one at which these masters have responded.
	// Clusters of masters may keep these names when their own addresses change.
	Configured *[]string `json:"configured,omitempty"`
	// Aliases are other ids under which volume servers may know the server's store: those of the clusters of masters that it has had.
	Aliases []clusterid.Line `json:"aliases,omitempty"`
	// Settled says that masters of its own store have accepted the volume server since its start.
	Settled bool `json:"settled,omitempty"`
	// OlderName and OlderIdentity are set by a volume server whose directories were last pinned by a release up to 0.7.0.
	OlderName     string `json:"olderName,omitempty"`
	OlderIdentity string `json:"olderIdentity,omitempty"`
}

// MaxAliases bounds the aliases that one server reports.
const MaxAliases = 16

// AppealVerdict has either of its fields.
type AppealVerdict struct {
	Store   clusterid.Line `json:"store,omitempty"`   // which the server belongs to from now on
	Refusal string         `json:"refusal,omitempty"` // sentences for the operator
}

// Once is put before the name of a server that has no address. The name alone may be the address of another server.
const Once = "once "
