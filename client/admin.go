package client

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"net/url"
	"slices"

	"github.com/valyala/fasthttp"

	"weed/internal/wire"
)

// Volume is one volume with all its copies that the masters know of.
type Volume struct {
	ID          uint32       `json:"id"`
	Collection  string       `json:"collection"`
	Replication string       `json:"replication"` // three digits xyz
	TTL         string       `json:"ttl"`
	Writable    bool         `json:"writable"`
	Primary     string       `json:"primary"` // url of the server that takes the writes, "" while there is none
	Copies      []VolumeCopy `json:"copies"`  // the primary's first, then by server; none while all its servers are away
	// Reason says why the volume is not served as it should, and what helps; "" if it is.
	Reason string `json:"reason,omitempty"`
	// Sealed says that the volume is erasure-coded, or on its way to or from shards. Erasure is nil until AttachErasure sets it.
	Sealed  bool           `json:"sealed,omitempty"`
	Erasure *ErasureVolume `json:"erasure,omitempty"`
	// Column and Gaps are zero unless the volume is a column, which holds fragments of stripes.
	Column wire.Column     `json:"column,omitzero"`
	Gaps   wire.ColumnGaps `json:"gaps,omitzero"`
}

// VolumeCopy is one copy of a volume as its server last reported it.
type VolumeCopy struct {
	Server           string `json:"server"` // url, host:port
	DataCenter       string `json:"dataCenter"`
	Rack             string `json:"rack"`
	SizeBytes        uint64 `json:"sizeBytes"` // of the .dat file
	FileCount        uint64 `json:"fileCount"` // blobs that can be read
	DeleteCount      uint64 `json:"deleteCount"`
	DeletedByteCount uint64 `json:"deletedByteCount"` // what a vacuum would free
	ReadOnly         bool   `json:"readOnly"`
	ReadOnlyReason   string `json:"readOnlyReason,omitempty"`
	ModifiedAtSecond int64  `json:"modifiedAtSecond"` // unix seconds of the last change, 0 for never
	// Stray says that the copy contradicts the volume: it is of another collection, placement or ttl.
	Stray bool `json:"stray,omitempty"`
	// Reason says why it is a stray, and what helps.
	Reason string `json:"reason,omitempty"`
	// ShardedBytes is the part of SizeBytes that is in shards, and not in this copy.
	ShardedBytes uint64 `json:"shardedBytes,omitempty"`
	// LostEnd says that the log of the copy is shorter than what was acknowledged.
	LostEnd bool `json:"lostEnd,omitempty"`
	// UnknownWrites says that damage hides which blobs some acknowledged writes have created, replaced or deleted.
	UnknownWrites bool `json:"unknownWrites,omitempty"`
	// BrokenDisk says that the disk of the copy can't be written.
	BrokenDisk bool `json:"brokenDisk,omitempty"`
	// Disk is the ordinal of the server's directory.
	Disk int `json:"-"`
}

// DiskBytes returns what the copy takes on its server, without shards.
func (c *VolumeCopy) DiskBytes() uint64 { return c.SizeBytes - min(c.SizeBytes, c.ShardedBytes) }

// DiskBytes returns what all copies take on the servers that are up, orphan replicas aside. After AttachErasure it counts the shards too.
func (v *Volume) DiskBytes() (bytes uint64) {
	for i := range v.Copies {
		if !v.Copies[i].Stray {
			bytes += v.Copies[i].DiskBytes()
		}
	}
	for _, s := range v.Shards() {
		bytes += uint64(s.Bytes)
	}
	return bytes
}

// Shards returns the shards that AttachErasure has found.
func (v *Volume) Shards() []ErasureShard {
	if v.Erasure == nil {
		return nil
	}
	return v.Erasure.Shards
}

// Size returns the size of the largest copy in bytes, strays aside.
func (v *Volume) Size() (sizeBytes uint64) {
	for i := range v.Copies {
		if !v.Copies[i].Stray {
			sizeBytes = max(sizeBytes, v.Copies[i].SizeBytes)
		}
	}
	return sizeBytes
}

// reportedCopy is an entry of /vol/status.
type reportedCopy struct {
	wire.VolumeInfo
	Primary string
	Members []string
	State   string
	Reason  string
	Warns   bool // despite Reason the volume takes blobs
	Sealed  bool
}

// volumePage is how many volumes are asked for at a time.
const volumePage = 5000

// VolumesOf is VolumeList for some ids. Those that no volume has are left out. It asks only for the pages that hold them.
func (c *Client) VolumesOf(ctx context.Context, ids ...uint32) (found []Volume, err error) {
	for left := slices.Sorted(slices.Values(ids)); len(left) > 0; {
		volumes, next, err := c.volumesFrom(ctx, left[0])
		if err != nil {
			return nil, fmt.Errorf("list volumes: %w", err)
		}
		found = append(found, slices.DeleteFunc(volumes, func(v Volume) bool { return !slices.Contains(left, v.ID) })...)
		left = slices.DeleteFunc(left[1:], func(id uint32) bool { return next == 0 || id < next })
	}
	return found, nil
}

// VolumeList asks the masters for all volumes, in order of their ids.
func (c *Client) VolumeList(ctx context.Context) (all []Volume, err error) {
	all = []Volume{}
	for volumes, err := range c.VolumePages(ctx) {
		if err != nil {
			return nil, err
		}
		all = append(all, volumes...)
	}
	return all, nil
}

// VolumePages is VolumeList in parts, for clusters with more volumes than there is memory for. It ends with the first error.
func (c *Client) VolumePages(ctx context.Context) iter.Seq2[[]Volume, error] {
	return func(yield func([]Volume, error) bool) {
		for from, more := uint32(0), true; more; {
			volumes, next, err := c.volumesFrom(ctx, from)
			if err != nil {
				yield(nil, fmt.Errorf("list volumes: %w", err))
				return
			}
			if !yield(volumes, nil) {
				return
			}
			from, more = next, next > from
		}
	}
}

// volumesFrom returns a page of the volumes and the id from which to ask for the next one, 0 after the last. A master of an
// older version returns all.
func (c *Client) volumesFrom(ctx context.Context, from uint32) (volumes []Volume, next uint32, err error) {
	var answer struct {
		Volumes struct {
			DataCenters map[string]map[string]map[string][]reportedCopy
			Away        []reportedCopy
			Next        uint32
		}
	}
	if err := c.askMaster(ctx, fmt.Sprintf("/vol/status?from=%d&limit=%d", from, volumePage), &answer); err != nil {
		return nil, 0, err
	}
	byID := map[uint32]*Volume{}
	for dataCenter, racks := range answer.Volumes.DataCenters {
		for rack, servers := range racks {
			for server, copies := range servers {
				for i := range copies {
					addCopy(byID, &copies[i], VolumeCopy{Server: server, DataCenter: dataCenter, Rack: rack})
				}
			}
		}
	}
	for i := range answer.Volumes.Away {
		away := &answer.Volumes.Away[i]
		v := byID[away.ID] // of strays, which say nothing of the volume
		if v == nil {
			v = &Volume{ID: away.ID, Copies: []VolumeCopy{}}
			byID[away.ID] = v
		}
		v.describe(away)
	}
	volumes = make([]Volume, 0, len(byID))
	for _, v := range byID {
		slices.SortFunc(v.Copies, func(a, b VolumeCopy) int {
			if first := boolCompare(b.Server == v.Primary, a.Server == v.Primary); first != 0 {
				return first
			}
			return cmp.Compare(a.Server, b.Server)
		})
		volumes = append(volumes, *v)
	}
	slices.SortFunc(volumes, func(a, b Volume) int { return cmp.Compare(a.ID, b.ID) })
	return volumes, answer.Volumes.Next, nil
}

// addCopy adds a copy, of which at says where it is, to its volume. What the volume is, is for its members to
// say.
func addCopy(byID map[uint32]*Volume, r *reportedCopy, at VolumeCopy) {
	v := byID[r.ID]
	if v == nil {
		v = &Volume{ID: r.ID}
		byID[r.ID] = v
	}
	at.SizeBytes, at.ShardedBytes, at.FileCount = r.SizeBytes, r.ShardedBytes, r.FileCount
	at.DeleteCount, at.DeletedByteCount = r.DeleteCount, r.DeletedByteCount
	at.ReadOnly, at.ReadOnlyReason, at.LostEnd = r.ReadOnly, r.ReadOnlyReason, r.Causes().Has(wire.ReadOnlyLostEnd)
	at.BrokenDisk = r.Causes().Has(wire.ReadOnlyDisk)
	at.ModifiedAtSecond, at.UnknownWrites = r.ModifiedAtSecond, r.Causes().Has(wire.ReadOnlyUnknownWrites)
	at.Disk = r.Disk
	at.Stray = !slices.Contains(r.Members, at.Server)
	if at.Stray {
		at.Reason = r.Reason
	}
	if !at.Stray || len(v.Copies) == 0 {
		v.describe(r)
	}
	v.Copies = append(v.Copies, at)
}

// describe takes over what a report says of the volume as a whole.
func (v *Volume) describe(r *reportedCopy) {
	p := r.ReplicaPlacement
	v.Collection, v.TTL, v.Primary = r.Collection, r.TTL, r.Primary
	v.Column, v.Gaps = r.Column, r.Gaps
	v.Replication = fmt.Sprintf("%d%d%d", p.DiffDataCenterCount, p.DiffRackCount, p.SameRackCount)
	v.Writable, v.Sealed = r.State == "writable" && (r.Reason == "" || r.Warns) && !r.Sealed, r.Sealed
	if v.Reason = r.Reason; r.State == "stray" {
		v.Reason = "" // which is the copy's
	}
}

// boolCompare orders false before true.
func boolCompare(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}

// Server is one volume server.
type Server struct {
	URL        string `json:"url"` // host:port
	PublicURL  string `json:"publicUrl"`
	DataCenter string `json:"dataCenter"`
	Rack       string `json:"rack"`
	Machine    string `json:"machine,omitempty"` // "" for a machine of its own
	Volumes    int    `json:"volumes"`           // copies that it holds
	Free       int    `json:"free"`              // slots for more
	Max        int    `json:"max"`               // slots in all
	// Down says that the server does not answer, since DownSinceSecond (unix seconds), or for longer if DownEarlier. Volumes
	// counts what it holds that has not been made elsewhere.
	Down            bool  `json:"down,omitempty"`
	DownSinceSecond int64 `json:"downSinceSecond,omitempty"`
	DownEarlier     bool  `json:"downEarlier,omitempty"`
	// Awaited says that masters without records wait for the server, which others remember.
	Awaited bool `json:"awaited,omitempty"`
	// Shards counts its shards of erasure-coded volumes. They take ShardBytes, and no slot.
	Shards     int    `json:"shards,omitempty"`
	ShardBytes uint64 `json:"shardBytes,omitempty"`
}

// ServerList asks the masters for all volume servers that they hear of, ordered by data center, rack and url.
func (c *Client) ServerList(ctx context.Context) ([]Server, error) {
	up, _, err := c.servers(ctx, "/dir/status")
	return up, err
}

// AllServers is ServerList, followed by the servers that are down and hold copies of volumes which have not been made
// elsewhere.
func (c *Client) AllServers(ctx context.Context) ([]Server, error) {
	up, down, err := c.servers(ctx, "/dir/status?down=true")
	return append(up, down...), err
}

func (c *Client) servers(ctx context.Context, path string) (up, down []Server, err error) {
	var answer struct {
		Down     []Server
		Topology struct {
			DataCenters []struct {
				ID    string `json:"Id"`
				Racks []struct {
					ID        string `json:"Id"`
					DataNodes []Server
				}
			}
		}
	}
	if err := c.askMaster(ctx, path, &answer); err != nil {
		return nil, nil, fmt.Errorf("list servers: %w", err)
	}
	up = []Server{}
	for _, dataCenter := range answer.Topology.DataCenters {
		for _, rack := range dataCenter.Racks {
			for _, s := range rack.DataNodes {
				s.DataCenter, s.Rack = dataCenter.ID, rack.ID
				up = append(up, s)
			}
		}
	}
	return up, answer.Down, nil
}

// Grow has the masters make n volumes of the kind and at the place that opts says; opts.Count is not used. It
// returns how many were made, which may be fewer. Errors: ErrInvalid (n is too many for the free slots, a
// parameter is malformed), ErrNoFreeVolumes (the placement can't be met), ErrUnavailable.
func (c *Client) Grow(ctx context.Context, n int, opts AssignOptions) (made int, err error) {
	if n < 1 {
		return 0, fmt.Errorf("grow: %w", invalid("%d volumes", n))
	}
	opts.Count = n
	var answer struct {
		Count int `json:"count"`
	}
	if err := c.tellMaster(ctx, "/vol/grow"+opts.query(), &answer); err != nil {
		return 0, fmt.Errorf("grow: %w", err)
	}
	return answer.Count, nil
}

// MarkVolume sets or clears the operator's read-only mark on all copies of a volume and returns their servers.
// A volume that is read-only for another reason stays so. On error some copies may be marked. Errors:
// ErrNotFound, ErrUnavailable, a *StatusError that names the servers that failed.
func (c *Client) MarkVolume(ctx context.Context, id uint32, readOnly bool) (servers []string, err error) {
	var answer struct {
		Servers []string `json:"servers"`
	}
	path := fmt.Sprintf("/vol/mark?volumeId=%d&readonly=%t", id, readOnly)
	if err := c.tellMaster(ctx, path, &answer); err != nil {
		return nil, fmt.Errorf("mark volume %d: %w", id, err)
	}
	return answer.Servers, nil
}

// DeleteCollection deletes all volumes of a collection with their blobs. Errors: ErrInvalid when there is no
// such collection, ErrUnavailable, a *StatusError that says how many volumes are left.
func (c *Client) DeleteCollection(ctx context.Context, name string) error {
	if name == "" {
		return fmt.Errorf("delete collection: %w", invalid("a collection without a name"))
	}
	if err := c.tellMaster(ctx, "/col/delete?collection="+url.QueryEscape(name), nil); err != nil {
		return fmt.Errorf("delete collection %s: %w", name, err)
	}
	return nil
}

// RemoveMaster takes a master out of the cluster. It goes on running until it is stopped, and would ask to be
// added again when it is started with the others as its peers. Errors: ErrNotFound when it is none of the
// masters, a *StatusError when it is the last one, ErrUnavailable.
func (c *Client) RemoveMaster(ctx context.Context, address string) error {
	if err := c.tellMaster(ctx, "/cluster/remove?peer="+url.QueryEscape(address), nil); err != nil {
		return fmt.Errorf("remove master %s: %w", address, err)
	}
	return nil
}

// TransferLeadership hands leadership to the master to, or to any other one for "", and returns who leads
// then. Errors: ErrNotFound when it is none of the masters, a *StatusError when nobody can take over,
// ErrUnavailable.
func (c *Client) TransferLeadership(ctx context.Context, to string) (leader string, err error) {
	path := "/cluster/transfer"
	if to != "" {
		path += "?peer=" + url.QueryEscape(to)
	}
	var answer struct {
		Leader string `json:"leader"`
	}
	if err := c.tellMaster(ctx, path, &answer); err != nil {
		return "", fmt.Errorf("transfer leadership: %w", err)
	}
	return answer.Leader, nil
}

// tellMaster posts an order to a master that knows a leader. The order is sent once, unless the masters answer
// that they have lost their leader meanwhile: then it was not carried out, or was broken off, and is sent again
// as Config.RetryWait allows.
func (c *Client) tellMaster(ctx context.Context, path string, out any) error {
	for p := c.patience(); ; {
		if err := c.askMaster(ctx, "/readyz", nil); err != nil {
			return err
		}
		o := outgoing{method: fasthttp.MethodPost, host: c.cfg.Masters[c.master.Load()], path: path}
		err := c.callJSON(ctx, &o, out)
		if err == nil || !p.wait(ctx, err) {
			return orContext(ctx, err)
		}
	}
}
