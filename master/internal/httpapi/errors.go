package httpapi

import (
	"context"
	"errors"

	"github.com/valyala/fasthttp"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/http/unserved"
	"weed/internal/http/upload"
	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/cleanup"
	"weed/master/internal/node"
	"weed/master/state"
	"weed/raftstore"
	"weed/topology"
)

var errSlowDown = errors.New(wire.SlowDownText + ": the disks are nearly full, and space is being freed")

// errorTable maps failures to responses.
var errorTable = httpx.ErrorTable{
	{Kind: blob.ErrMalformed, Status: fasthttp.StatusNotAcceptable},
	{Kind: unserved.ErrParameter, Status: fasthttp.StatusBadRequest},
	{Kind: node.ErrMalformed, Status: fasthttp.StatusNotAcceptable},
	{Kind: node.ErrNotFound, Status: fasthttp.StatusNotFound},
	{Kind: node.ErrNoSpace, Status: fasthttp.StatusConflict},
	{Kind: cleanup.ErrBrokenDisk, Status: fasthttp.StatusConflict, Refusal: wire.RefusedBrokenDisk},
	{Kind: node.ErrRefused, Status: fasthttp.StatusConflict},
	{Kind: node.ErrBusy, Status: fasthttp.StatusConflict},
	{Kind: node.ErrTwoServers, Status: fasthttp.StatusConflict},
	{Kind: node.ErrCatchingUp, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 1},
	{Kind: node.ErrClaimed, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: node.ErrSuperseded, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: node.ErrRestoring, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedRestoring, RetryAfterSeconds: 2},
	{Kind: errSlowDown, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedSlowDown, RetryAfterSeconds: 1},
	{Kind: allocate.ErrLate, Status: fasthttp.StatusServiceUnavailable, Refusal: wire.RefusedLate, Text: wire.LateText, RetryAfterSeconds: 1},
	{Kind: node.ErrNoPrimary, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: state.ErrConflict, Status: fasthttp.StatusServiceUnavailable, Text: "the members of the volume have just changed: try again", RetryAfterSeconds: 1},
	{Kind: node.ErrUnreachable, Status: fasthttp.StatusServiceUnavailable, RetryAfterSeconds: 5},
	{Kind: topology.ErrUnknownDataCenter, Status: fasthttp.StatusBadRequest, Text: "unknown data center: name one that /dir/status shows"},
	{Kind: topology.ErrUnknownRack, Status: fasthttp.StatusBadRequest, Text: "unknown rack: name one that /dir/status shows in the data center"},
	{Kind: topology.ErrUnknownNode, Status: fasthttp.StatusBadRequest, Text: "unknown data node: name the url of one that /dir/status shows"},
	{Kind: topology.ErrBadHeartbeat, Status: fasthttp.StatusBadRequest},
	{Kind: topology.ErrNoFreeSlots, Status: fasthttp.StatusNotFound, Refusal: wire.RefusedNoVolume, Text: "No free volumes left!"},
	{Kind: topology.ErrCannotPlace, Status: fasthttp.StatusInternalServerError, Refusal: wire.RefusedNoVolume,
		Text: "Cannot grow volume group! Not enough data node found!"},
	{Kind: node.ErrOrder, Status: fasthttp.StatusInternalServerError, Refusal: wire.RefusedNoVolume,
		Text: "Cannot grow volume group! The volume servers did not execute the command: see the master's log"},
	{Kind: topology.ErrNoWritable, Status: fasthttp.StatusServiceUnavailable, Text: "no volume is writable for longer than a moment: try again", RetryAfterSeconds: 1},
	{Kind: state.ErrMalformed, Status: fasthttp.StatusBadRequest},
	{Kind: state.ErrS3KeysChanged, Status: fasthttp.StatusPreconditionFailed},
	{Kind: state.ErrNoServer, Status: fasthttp.StatusBadRequest},
	{Kind: state.ErrExhausted, Status: fasthttp.StatusInternalServerError, Text: "the cluster has run out of keys or of volume ids"},
	{Kind: upload.ErrMalformed, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrTruncated, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrNoPart, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrManyFiles, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrDigest, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrNotGzip, Status: fasthttp.StatusBadRequest},
	{Kind: upload.ErrCoding, Status: fasthttp.StatusUnsupportedMediaType},
	{Kind: errOutlived, Status: fasthttp.StatusBadRequest},
	{Kind: node.ErrDiskFull, Status: fasthttp.StatusInsufficientStorage},
	{Kind: node.ErrNotWritten, Status: fasthttp.StatusServiceUnavailable, Text: "no volume server accepted the blob: try again in a moment", RetryAfterSeconds: 1},
	{Kind: client.ErrUnavailable, Status: fasthttp.StatusServiceUnavailable, Text: "a volume server can't be reached: try again in a moment", RetryAfterSeconds: 1},
	{Kind: node.ErrNoLeader, Status: fasthttp.StatusServiceUnavailable, Text: noLeaderText, RetryAfterSeconds: 1},
	{Kind: raftstore.ErrNotLeader, Status: fasthttp.StatusServiceUnavailable, Text: noLeaderText, RetryAfterSeconds: 1},
	{Kind: raftstore.ErrNoLeader, Status: fasthttp.StatusServiceUnavailable, Text: noLeaderText, RetryAfterSeconds: 1},
	{Kind: raftstore.ErrOutcomeUnknown, Status: fasthttp.StatusServiceUnavailable, Text: noLeaderText, RetryAfterSeconds: 1},
	{Kind: raftstore.ErrClosed, Status: fasthttp.StatusServiceUnavailable, Text: noLeaderText, RetryAfterSeconds: 1},
	{Kind: context.Canceled, Status: fasthttp.StatusServiceUnavailable, Text: noLeaderText, RetryAfterSeconds: 1},
}

const noLeaderText = "the masters have no leader at the moment: try again"

func (api *Server) fail(ctx *fasthttp.RequestCtx, err error) {
	if why := api.node.Lineage.Objected(); why != nil && errors.Is(err, node.ErrNoLeader) {
		err = why
	}
	// To clients, a bad disk looks like a cluster without a leader.
	if trouble := api.node.Store.Trouble(); trouble != "" && withoutLeader(err) {
		err = node.WithDetail(err, "The master "+api.node.Cfg.Address+" "+trouble+".")
	}
	errorTable.Fail(ctx, api.node.Log, err)
}

// withoutLeader reports whether the response to an error is noLeaderText.
func withoutLeader(err error) bool {
	for i := range errorTable {
		if errors.Is(err, errorTable[i].Kind) {
			return errorTable[i].Text == noLeaderText
		}
	}
	return false
}
