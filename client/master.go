package client

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"
)

// AssignOptions says what is wanted of the volume that a blob goes to. The zero value leaves all to the
// masters.
type AssignOptions struct {
	Count       int    // number of fids, 0 means 1
	Collection  string // "" is the default collection
	Replication string // three digits xyz, "" is the masters' default
	TTL         string // "3m", "4h", "5d" …, "" is for ever
	DataCenter  string
	Rack        string
	DataNode    string // host:port of a volume server

	// Near names a volume server (host:port) or a machine beside the caller. The masters prefer volumes whose primary is there, as long
	// as the servers fill evenly. Unlike DataNode it is never a reason to fail, or to create volumes.
	Near string
	// Streams says, with Near, that large blobs are written in parallel. The masters then take turns over two volumes of each disk.
	Streams bool

	nearDataCenter string // see Config.DataCenter
}

// Assignment is a place to write to.
type Assignment struct {
	FID       string `json:"fid"`
	URL       string `json:"url"` // host:port of the volume server to write to
	PublicURL string `json:"publicUrl"`
	Count     int    `json:"count"` // fids that were assigned
	// MostBytes is how much the caller should store with several fids before it asks for new ones, or 0 for no limit. The disks are small, or nearly full.
	MostBytes int64 `json:"mostBytes,omitempty"`
	// BytesPerSecond is how fast the caller should write while erasure coding frees space, or 0 for no limit.
	BytesPerSecond int64 `json:"bytesPerSecond,omitempty"`
}

// At returns the i-th of the assigned fids, 0 <= i < Count.
func (a Assignment) At(i int) string {
	if i == 0 {
		return a.FID
	}
	return a.FID + "_" + strconv.Itoa(i)
}

// Assign asks the masters for fids. Errors: ErrNoFreeVolumes, ErrInvalid (an unknown data center, a
// malformed ttl …), ErrUnavailable.
func (c *Client) Assign(ctx context.Context, opts AssignOptions) (Assignment, error) {
	var a Assignment
	var token string
	opts.nearDataCenter = c.cfg.DataCenter
	if err := c.callMaster(ctx, outgoing{method: fasthttp.MethodGet, path: "/dir/assign" + opts.query(), idempotent: true, given: &token}, &a); err != nil {
		return Assignment{}, fmt.Errorf("assign: %w", err)
	}
	if a.FID == "" || a.URL == "" {
		return Assignment{}, fmt.Errorf("assign: %w: the master named no fid", ErrUnavailable)
	}
	if c.cfg.UsePublicURLs {
		a.URL = a.PublicURL
	}
	if token != "" {
		c.tokens.keep(token, &a)
	}
	return a, nil
}

func (o *AssignOptions) query() string {
	b := make([]byte, 0, 96)
	add := func(name, value string) {
		if value == "" {
			return
		}
		sep := byte('&')
		if len(b) == 0 {
			sep = '?'
		}
		b = append(b, sep)
		b = append(b, name...)
		b = append(b, '=')
		b = append(b, url.QueryEscape(value)...)
	}
	if o.Count != 0 {
		add("count", strconv.Itoa(o.Count))
	}
	add("collection", o.Collection)
	add("replication", o.Replication)
	add("ttl", o.TTL)
	add("dataCenter", o.DataCenter)
	add("rack", o.Rack)
	add("dataNode", o.DataNode)
	add("near", o.Near)
	add("nearDataCenter", o.nearDataCenter)
	if o.Streams {
		add("streams", "true")
	}
	return string(b)
}

// ClusterStatus is what a master knows of the masters, addresses as host:port.
type ClusterStatus struct {
	IsLeader bool     `json:"IsLeader"` // whether the master that answered leads
	Leader   string   `json:"Leader"`   // "" while there is none
	Peers    []string `json:"Peers"`    // the other masters
	Members  []Member `json:"Members"`  // all masters, in the order in which they joined
	Advice   []string `json:"Advice"`   // what to do about masters that are missing
}

// Member is one master of the cluster.
type Member struct {
	Address string `json:"Address"` // host:port
	Voter   bool   `json:"Voter"`   // whether it counts for a majority and may lead
	Leader  bool   `json:"Leader"`
	// MissingSeconds is for how long the master that answered has missed this one, 0 if it is there.
	MissingSeconds int64 `json:"MissingSeconds"`
	// Trouble says why the cluster can't count on a master that responds, such as a bad disk. It is "" for a healthy master.
	Trouble string `json:"Trouble"`
	// Machine names the machine of a master of `weed server -disks`.
	Machine string `json:"Machine,omitempty"`
	// Foreign says that the master is missing because its directory belongs to another cluster.
	Foreign bool `json:"Foreign,omitempty"`
	// Store is the id of a foreign master's store, and WantedStore the id of the responding master's store. Both are empty unless they differ.
	Store       string `json:"Store,omitempty"`
	WantedStore string `json:"WantedStore,omitempty"`
}

// ClusterStatus asks one of the masters who they are and who leads.
func (c *Client) ClusterStatus(ctx context.Context) (ClusterStatus, error) {
	var s ClusterStatus
	if err := c.askMaster(ctx, "/cluster/status", &s); err != nil {
		return ClusterStatus{}, fmt.Errorf("cluster status: %w", err)
	}
	return s, nil
}

// MasterStatus asks the master at address, which need not be among Config.Masters, what it knows of the masters.
func (c *Client) MasterStatus(ctx context.Context, address string) (ClusterStatus, error) {
	var s ClusterStatus
	err := c.GetJSON(ctx, address, "/cluster/status", &s)
	return s, err
}

// askMaster gets path from the masters in turn, beginning with the one that answered last, and decodes the
// answer. While they have no leader it waits as they ask.
func (c *Client) askMaster(ctx context.Context, path string, out any) error {
	return c.callMaster(ctx, outgoing{method: fasthttp.MethodGet, path: path, idempotent: true}, out)
}

// electionPause is the time between two rounds over masters that have no leader.
const electionPause = 250 * time.Millisecond

// callMaster is askMaster for any request that may be sent again.
func (c *Client) callMaster(ctx context.Context, request outgoing, out any) error {
	n := len(c.cfg.Masters)
	if n == 0 {
		return invalid("the client was given no masters")
	}
	for p := c.patience(); ; {
		var waitFor, last error
		reached, running, silent := false, 0, -1
		first := int(c.master.Load())
		// If the others have failed, a master that was left for its silence is the last way, and is asked once more.
		for i := 0; i < n || i == n && waitFor == nil && silent >= 0 && !errors.Is(last, ErrLate); i++ {
			k := (first + i) % n
			if i == n {
				k = silent
			}
			o := request
			o.host = c.cfg.Masters[k]
			if waitFor != nil && c.isSilent(c.keyOf(&o)) { // the others are about to have a leader
				running++
				continue
			}
			o.watched = i < n-1 || waitFor != nil
			err := c.callJSON(ctx, &o, out)
			if err == nil || !tryNextMaster(err) {
				c.master.Store(int32(k))
				return err
			}
			if last = err; retryAfter(err) > 0 {
				waitFor = err
				c.master.Store(int32(k)) // so that the next round does not begin with a master that is away
			}
			reached = reached || !errors.Is(err, ErrNotReached)
			if errors.Is(err, errSilent) {
				silent = k
			}
			if errors.Is(err, ErrLate) || retryAfter(err) > 0 {
				running++
			}
		}
		if !reached && ctx.Err() == nil {
			return &NoMasterError{Masters: c.cfg.Masters, Err: last}
		}
		if waitFor == nil {
			return last
		}
		pause := retryAfter(waitFor)
		if n > 1 && pause == time.Second { // the least that Retry-After can say, and an election may end at any moment
			pause = electionPause
		}
		// A majority that runs will have a leader, however slow it is.
		if errors.Is(waitFor, ErrLate) || pause == electionPause && running > n/2 && RefusalOf(waitFor) == "" {
			p.extend()
		}
		if !p.sleep(ctx, pause) {
			return orContext(ctx, waitFor)
		}
	}
}

// tryNextMaster reports whether another master may do better: a 500 is the leader's own answer, which a
// follower would only pass on.
func tryNextMaster(err error) bool { return errors.Is(err, ErrUnavailable) }
