package wire

// FellowCount is the number of servers that each one remembers, if there are so many.
const FellowCount = 32

// Fellows are the volume servers that another one is to remember, in case that the masters lose their records.
type Fellows struct {
	Hash    uint64   `json:"hash"`
	Servers []string `json:"servers"` // by name
}

// Memory is what a volume server remembers of a cluster.
type Memory struct {
	// Cluster is the id of the masters' cluster that has told Servers: see clusterid.
	Cluster string   `json:"cluster"`
	Servers []string `json:"servers,omitempty"`
	// LastKey is the highest needle key that those masters may have given out, as far as the server has heard.
	LastKey uint64 `json:"lastKey,omitempty"`
}
