package problems

import (
	"cmp"
	"fmt"
	"slices"

	"weed/internal/blob"
	model "weed/internal/cluster/space"
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// Space is what a store holds, and what it can still take. Only RawBytes and Parts count copies and parity.
type Space struct {
	Disks        int    `json:"disks"`
	RawBytes     uint64 `json:"rawBytes"`
	DataBytes    uint64 `json:"dataBytes"` // each volume once, without garbage
	GarbageBytes uint64 `json:"garbageBytes"`
	// MetadataBytes is one copy of the embedded metadata, with the contents of small objects. DataBytes does not include it.
	MetadataBytes uint64 `json:"metadataBytes"`
	// UsableBytes estimates how much more data fits: with the Scheme if there is one, and otherwise with Copies, the default number.
	UsableBytes uint64 `json:"usableBytes"`
	Copies      int    `json:"copies"`
	Scheme      string `json:"scheme,omitempty"`
	// Parts add up to RawBytes. A leader of 0.6.0 or earlier gives none, and neither does a leader that still waits for reports.
	Parts []SpacePart `json:"parts,omitempty"`

	unknown    bool // UsableBytes is low only because disks have not reported
	lacksDisks bool // too few disks work for the Scheme
}

// Brief returns the line of plain status.
func (space *Space) Brief() string {
	used := amount.Bytes(space.UsedBytes()) + " used"
	if space.unknown {
		return used + ". The free space is not known until more disks report."
	}
	return used + ", " + amount.Bytes(space.UsableBytes) + " free"
}

func (space *Space) String() string {
	if space.unknown {
		return space.usedText() + " are known so far. The free space is not known until more disks report."
	}
	copies := fmt.Sprint(space.Copies, " copies")
	if space.Copies == 1 {
		copies = "1 copy"
	}
	how := "with " + cmp.Or(space.Scheme, copies)
	if space.lacksDisks {
		how = "on the disks that work"
	}
	return fmt.Sprintf("About %s more fit %s. %s %s.", amount.Bytes(space.UsableBytes), how, space.usedText(), space.takenText())
}

// SpaceOf counts only the servers that are up.
func SpaceOf(o *wire.Overview) Space {
	fresh, _ := blob.ParsePlacement(o.DefaultReplication) // one copy if it can't be read
	space := Space{Copies: fresh.Copies(), MetadataBytes: metadataBytes(o)}
	for _, u := range o.Collections {
		space.DataBytes, space.GarbageBytes = space.DataBytes+u.Bytes-min(u.Bytes, u.GarbageBytes), space.GarbageBytes+u.GarbageBytes
	}
	if o.DataShards > 0 {
		space.Scheme = fmt.Sprintf("%d+%d", o.DataShards, o.ParityShards)
	}
	servers := serversInService(o)
	account := model.NewAccount(servers, o.VolumeSizeLimitBytes, o.DataShards > 0)
	if space.Disks, space.RawBytes = account.Disks, account.RawBytes; o.Space != nil {
		space.UsableBytes, space.Parts = o.Space.UsableBytes, partsOf(o, servers)
	} else {
		space.UsableBytes = space.estimate(o, account)
	}
	space.lacksDisks = account.Disks < o.DataShards+o.ParityShards
	isFull := slices.ContainsFunc(servers, func(s model.Server) bool {
		return slices.ContainsFunc(s.Disks, func(d wire.Disk) bool { return d.IsFull() })
	})
	space.unknown = o.Survival != nil && o.Survival.Partial || space.UsableBytes == 0 && !isFull && (o.Space == nil || slices.ContainsFunc(Servers(o), hasLoss))
	return space
}

func serversInService(o *wire.Overview) (servers []model.Server) {
	for i := range o.Servers {
		if s := &o.Servers[i]; s.DownSince == 0 && !s.Draining && len(s.Disks) > 0 {
			servers = append(servers, model.Server{Name: s.Address, Host: hostOf(s.Address), Machine: s.Machine, Disks: s.Disks})
		}
	}
	return servers
}

// estimate is for a leader that has no forecast. It does not know the volumes, so it counts all data as if it were encoded again.
func (space *Space) estimate(o *wire.Overview, account *model.Account) uint64 {
	layout := model.Copies(space.Copies, account.Machines())
	if o.DataShards > 0 {
		var pieces []model.Piece
		for i := range o.Servers {
			pieces = append(pieces, model.Piece{Server: o.Servers[i].Address, Bytes: o.Servers[i].Bytes})
		}
		account.Rewrite(space.DataBytes, pieces)
		layout = model.Copies(o.DataShards+o.ParityShards, account.Machines())
		layout.Data = o.DataShards
	}
	return uint64(max(account.Forecast([]model.Layout{layout}).InPlace, 0))
}

// leastGain is the inverse of the share of the data below which a balance is not worth a warning.
const leastGain = 50

// ofForecast returns the problems that the leader foresees.
func ofForecast(o *wire.Overview) (all []Problem) {
	if o.Space == nil {
		return nil
	}
	if o.Space.LossStopsWrites {
		all = append(all, New(LossStopsWrites, Fields{"size": amount.Bytes(o.Space.UsableBytes)}))
	}
	if gain := o.Space.BalancedBytes - min(o.Space.BalancedBytes, o.Space.UsableBytes); gain > max(o.Space.UsableBytes, SpaceOf(o).DataBytes/leastGain) {
		all = append(all, New(Unbalanced, Fields{"size": amount.Bytes(gain)}))
	}
	return all
}
