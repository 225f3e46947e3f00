package wire

// PathHostTrouble takes what a process lacks on its machine: server -> leading master, POST HostTrouble. Masters up to 0.6.0 lack the route.
const PathHostTrouble = "/internal/hosttrouble"

// HostTrouble is sent once in each heartbeat interval, while there is any.
type HostTrouble struct {
	Host    string `json:"host"`
	Process int    `json:"process"`
	// OpenSecret is the file of the secret if its file system lets all users read it.
	OpenSecret string `json:"openSecret,omitempty"`
	// MemoryBytes is the limit of the whole server if that is less than NeededBytes.
	MemoryBytes uint64 `json:"memoryBytes,omitempty"`
	NeededBytes uint64 `json:"neededBytes,omitempty"`
	// Certificates have expired, or will soon. Releases up to 0.8.0 send none.
	Certificates []DueCertificate `json:"certificates,omitempty"`
}

// A DueCertificate is a TLS certificate that a process has loaded, and that needs a renewal.
type DueCertificate struct {
	File     string `json:"file"`
	NotAfter int64  `json:"notAfter"` // Unix seconds
}
