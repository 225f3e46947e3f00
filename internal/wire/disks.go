package wire

import "time"

// PathDisk carries out an operator's command for a disk: master -> volume server, POST DiskCommand -> DiskAnswer. A refusal is 409.
const PathDisk = "/internal/disk"

// PathDisks lists all disks: GET, by the leading master -> DiskList.
const PathDisks = "/disk/list"

// PathStateDisk takes the state of a master's or a filer's directory: server -> leading master, POST DiskReport -> DiskOrder.
const PathStateDisk = "/internal/statedisk"

// PathDiskOrders gives a machine a command for one of its disks that is in service: machine -> leading master, POST DiskOrderRequest -> DiskOrder.
// Machines of release 0.5.0 do not ask.
const PathDiskOrders = "/internal/diskorders"

// PathMachineMetrics has the metrics of all processes of `weed server -disks`: GET, by a master of that machine.
const PathMachineMetrics = "/metrics/machine"

// PathSeatTurn lets one machine at a time move a seat that works: machine -> leading master, POST SeatTurn. A refusal is 409.
const PathSeatTurn = "/internal/seatturn"

// SeatTurn asks for SeatTurnTime in which no other machine gets the turn.
type SeatTurn struct {
	Machine string `json:"machine"`
}

// SeatTurnTime is how long a turn lasts. The machine acts in the first half, and the seat has stopped by the end.
const SeatTurnTime = 12 * time.Second

// Synced is the response of /cluster/synced when all is in sync.
type Synced struct {
	// Masters is the number of masters if the cluster has more than three. Otherwise the response is {}, as scripts may expect.
	Masters int `json:"masters,omitempty"`
}

// RoleMachine is the role of a disk of `weed server -disks` on which no volume server runs. The machine's first process reports it.
const RoleMachine = "machine"

// DiskOrderTime is how long the leader waits for the outcome of a DiskOrder.
const DiskOrderTime = 20 * time.Second

// DiskReport is the state of a disk that no volume server reports.
type DiskReport struct {
	ServerDisk
	Outcome *DiskOutcome `json:"outcome,omitempty"` // of the last order
	// Outgrown makes the report one about the metadata in the directory, and not about its disk.
	Outgrown *Outgrown `json:"outgrown,omitempty"`
}

// Outgrown says that the metadata is on a spinning disk, and that its copies on a machine are larger than the memory.
type Outgrown struct {
	Bytes       uint64 `json:"bytes"` // of one copy
	Copies      int    `json:"copies"`
	MemoryBytes uint64 `json:"memoryBytes"`
	Flag        string `json:"flag"` // that puts the metadata on an SSD
}

// DiskOrderRequest names the volume servers of a machine.
type DiskOrderRequest struct {
	Servers []string `json:"servers"`
	// Seats has an entry for each of the servers. Releases up to 0.7.0 send none.
	Seats []DiskSeat `json:"seats,omitempty"`
}

// DiskOrder answers a DiskReport or a DiskOrderRequest. The first process of a machine has no port for commands, so it gets them in this way.
type DiskOrder struct {
	Command *DiskCommand `json:"command,omitempty"`
	Server  string       `json:"server,omitempty"` // which of the servers of a DiskOrderRequest is meant
	// Draining says for each server of a DiskOrderRequest whether it is drained. It is absent while the leader is not sure of their addresses.
	Draining []bool `json:"draining,omitempty"`
}

// DiskOutcome says how a DiskOrder has ended.
type DiskOutcome struct {
	Refusal string `json:"refusal,omitempty"`
	Same    bool   `json:"same,omitempty"` // as in DiskAnswer
}

// DiskList has the disks of the servers that are up, and the addresses of the servers that are down.
type DiskList struct {
	Disks []ServerDisk `json:"disks"`
	Down  []string     `json:"down"`
}

// ServerDisk is a disk with the address of its server.
type ServerDisk struct {
	Server string `json:"server"`
	// Machine is set if the volume server names its machine.
	Machine string `json:"machine,omitempty"`
	// Role is set for the directory of a master, a filer or a gateway. Such a disk has no volumes, and takes no DiskCommand.
	Role string `json:"role,omitempty"`
	// Draining says that the disk's whole server is being drained, or has been.
	Draining bool `json:"draining,omitempty"`
	Disk
}

// Unfreed is the size of removed files whose space has not come back. A disk that reports any gets no automatic vacuum.
type Unfreed struct {
	Bytes uint64 `json:"bytes"`
	// Lasts says that the file system has had the time to free the space, so a snapshot probably holds the files.
	Lasts bool `json:"lasts,omitempty"`
}

// Plus returns the sum for two disks.
func (u Unfreed) Plus(other Unfreed) Unfreed {
	return Unfreed{u.Bytes + other.Bytes, u.Lasts || other.Lasts}
}

// The values of Disk.Use.
const (
	DiskDraining  = "draining"  // its volumes are being moved to the server's other disks
	DiskDrained   = "drained"   // it is empty and closed
	DiskForgotten = "forgotten" // an operator has given it up
	DiskRemoved   = "removed"   // it is no longer in -dir
)

// The values of DiskCommand.Op. Each is also the last part of a master's route, as in /disk/drain.
const (
	DiskDrain   = "drain"
	DiskUndrain = "undrain"
	DiskReplace = "replace"
	DiskForget  = "forget"
	DiskPlan    = "plan" // the moves that even out the server's disks
	DiskMove    = "move" // Volume into Dir
)

// DiskCommand is a command for one directory of a volume server.
type DiskCommand struct {
	Op     string `json:"op"`
	Dir    string `json:"dir,omitempty"`
	Force  bool   `json:"force,omitempty"` // accept a directory that is not on the mount that was there before
	Volume uint32 `json:"volume,omitempty"`
}

// DiskAnswer is the result of a DiskCommand. A command that is not Done is repeated.
type DiskAnswer struct {
	Done  bool          `json:"done"`
	Disk  Disk          `json:"disk,omitzero"`
	Same  bool          `json:"same,omitempty"` // DiskReplace has found the old disk, and has taken it back
	Moves []PlannedMove `json:"moves,omitempty"`
}

// PlannedMove is a volume that belongs in another directory of its server.
type PlannedMove struct {
	Volume uint32 `json:"volumeId"`
	From   string `json:"from"`
	To     string `json:"to"`
}

// IsBroken reports whether the disk needs an operator: it is read-only, has failed or is missing.
func (d *Disk) IsBroken() bool {
	return d.State == "read-only" || d.State == "failed" || d.State == "missing"
}

// IsFull reports whether the disk refuses new data for lack of space.
func (d *Disk) IsFull() bool { return d.Condition() == "full" }

// Condition returns the state in one word, also for a disk that is out of use, and for a server of an earlier release.
func (d *Disk) Condition() string {
	switch {
	case d.State != "":
		return d.State
	case d.Use != "":
		return d.Use
	case d.ShortBytes > 0:
		return "full"
	}
	return "ok"
}

// Predicate returns the state as the end of a sentence about the disk.
func (d *Disk) Predicate() string {
	if d.State == "failed" {
		return "has failed"
	}
	return "is " + d.Condition()
}

// DiskInServiceText follows the directory in the refusal to replace a disk that works. All releases send it, and the shell recognizes it.
const DiskInServiceText = " is in service: "
