package state

// The formats of a master's directory. A release that adds kinds of commands adds a format.
const (
	// FirstFormat is what the first release reads.
	FirstFormat = 1
	// formatKeys has the places of servers and S3 keys, too.
	formatKeys = 2
	// formatChanges has changes of placements, too.
	formatChanges = 3
	// formatErasure has erasure coding, too.
	formatErasure = 4
	// formatMachines has the machines of servers, too.
	formatMachines = 5
	// formatSurvive has the losses that the cluster is to survive, too.
	formatSurvive = 6
	// formatSets has sets, too.
	formatSets = 7
	// formatHeir has the id of an inherited store, too.
	formatHeir = 8
)

// FormatOf returns the lowest format that has a command.
func (*Machine) FormatOf(command []byte) uint64 {
	if len(command) >= 2 && kind(command[1]) >= kindInherit {
		return formatHeir
	}
	if len(command) >= 2 && kind(command[1]) >= kindPutSet {
		return formatSets
	}
	if len(command) >= 2 && kind(command[1]) >= kindSetSurvive {
		return formatSurvive
	}
	if len(command) >= 2 && kind(command[1]) >= kindPutMachineServer {
		return formatMachines
	}
	if len(command) >= 2 && kind(command[1]) >= kindSetErasure {
		return formatErasure
	}
	if len(command) >= 2 && kind(command[1]) >= kindChangePlacements {
		return formatChanges
	}
	if len(command) >= 2 && kind(command[1]) >= kindSetPlace {
		return formatKeys
	}
	return FirstFormat
}

// Format returns the lowest format that can hold the state, and the highest one that this program knows.
func (m *Machine) Format() (needed, known uint64) {
	m.mu.RLock()
	named, sets := m.live.named, m.live.sets.len()
	m.mu.RUnlock()
	if m.inherited.Load() != 0 {
		return formatHeir, formatHeir
	}
	if sets > 0 {
		return formatSets, formatHeir
	}
	if m.Survive().Losses > 0 {
		return formatSurvive, formatHeir
	}
	if named > 0 {
		return formatMachines, formatHeir
	}
	if m.HasErasure() {
		return formatErasure, formatHeir
	}
	if m.HasChanges() {
		return formatChanges, formatHeir
	}
	if len(m.places.Load().Of) > 0 || m.s3keys.Load().Revision > 0 {
		return formatKeys, formatHeir
	}
	return FirstFormat, formatHeir
}
