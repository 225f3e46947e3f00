package wire

// PathFormat is the format of a filer's metadata store. GET returns StoreFormat. POST raises the format first.
const PathFormat = "/.weed/format"

// StoreFormat says whether the format of a metadata store can be raised.
type StoreFormat struct {
	Format uint32 `json:"format"`
	Latest uint32 `json:"latest"` // that the filer knows
	// Obstacle says why the format can't be raised now. It is "" if it can, or if it is the latest.
	Obstacle string `json:"obstacle,omitempty"`
	// ObstacleKind is RefusedFrozen, or "" for an obstacle that can pass.
	ObstacleKind Refusal `json:"obstacleKind,omitempty"`
}
