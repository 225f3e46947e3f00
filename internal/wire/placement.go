package wire

// PathVolumePlacement writes a volume's new placement into one copy: master -> volume server, POST SetPlacement -> {}.
const PathVolumePlacement = "/internal/volume/placement"

// SetPlacement tells a member the placement that is on record, and the configuration in force.
type SetPlacement struct {
	Config      VolumeConfig `json:"config"`
	Replication string       `json:"replication"`
}
