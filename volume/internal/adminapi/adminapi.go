package adminapi

import (
	"fmt"
	"math"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/replication"
	"weed/volume/internal/columns"
	"weed/volume/internal/core"
	"weed/volume/internal/expiry"
	"weed/volume/internal/foreign"
	"weed/volume/internal/heartbeat"
	"weed/volume/internal/httperr"
	"weed/volume/internal/scrub"
	"weed/volume/internal/shards"
	"weed/volume/internal/vacuum"
)

// Config holds the settings of a handler, and the parts of the server that it drives.
type Config struct {
	Version        string // of the program, for /status
	SeaweedAnswers bool
	Registry       *prometheus.Registry
	Budget         *httpx.Budget // for the bodies of commands

	Node         *core.Node
	Heartbeat    *heartbeat.Reporter
	Expiry       *expiry.Counter
	Scrubber     *scrub.Scrubber
	Vacuum       *vacuum.Compactor
	Preparations *foreign.Preparations
	Shards       *shards.Worker
	Columns      *columns.Worker
	CommandDisk  func(wire.DiskCommand) (wire.DiskAnswer, error)
	// RepairFromOrphan reports whether a volume may still need the copy on a server afterwards.
	RepairFromOrphan func(*replica.Volume, replication.Server) (needed bool)
}

// handler serves the fixed paths.
type handler struct {
	cfg  Config
	node *core.Node
	kept keptLogs
}

func (s *handler) fail(ctx *fasthttp.RequestCtx, err error) {
	httperr.Table.Fail(ctx, s.node.Log, err)
}

// Page is a handler under a fixed path.
type Page struct {
	Access  httpx.Access // in a cluster with a secret
	Serve   fasthttp.RequestHandler
	Methods []string
}

// Pages lists what is served under fixed paths.
func Pages(cfg Config) map[string]Page {
	s := &handler{cfg: cfg, node: cfg.Node, kept: keptLogs{logs: map[logName]*keptLog{}}}
	get, post := []string{fasthttp.MethodGet}, []string{fasthttp.MethodPost}
	return map[string]Page{
		"/status":  {httpx.AccessStatus, s.getStatus, get},
		"/healthz": {httpx.AccessOpen, func(ctx *fasthttp.RequestCtx) { httpx.JSON(ctx, fasthttp.StatusOK, struct{}{}) }, get},
		"/readyz":  {httpx.AccessOpen, s.getReady, get},
		"/metrics": {httpx.AccessStatus, httpx.Std(promhttp.HandlerFor(s.cfg.Registry, promhttp.HandlerOpts{})), get},

		wire.PathIdentity: {httpx.AccessSecret, s.getIdentity, get},

		wire.PathVolumeCreate: {httpx.AccessSecret, s.postCreate, post},
		wire.PathVolumeImport: {httpx.AccessSecret, s.postImport, post},
		wire.PathVolumeDelete: {httpx.AccessSecret, s.postDelete, post},
		wire.PathVolumeMark:   {httpx.AccessSecret, s.postMark, post},
		wire.PathVolumeReport: {httpx.AccessSecret, s.postReport, post},
		wire.PathVolumeExpire: {httpx.AccessSecret, s.postExpire, post},

		wire.PathVolumeExpired: {httpx.AccessSecret, s.postExpired, post},
		wire.PathVolumeVacuum:  {httpx.AccessSecret, s.serveVacuum, []string{fasthttp.MethodGet, fasthttp.MethodPost}},
		wire.PathDisk:          {httpx.AccessSecret, s.postDisk, post},

		wire.PathVolumeLog:      {httpx.AccessSecret, s.getLog, get},
		wire.PathVolumeNeedles:  {httpx.AccessSecret, s.getNeedles, get},
		wire.PathVolumeIndexes:  {httpx.AccessSecret, s.postIndexes, post},
		wire.PathVolumeChecksum: {httpx.AccessSecret, s.getChecksum, get},
		wire.PathVolumeRests:    {httpx.AccessSecret, s.getRun, get},
		wire.PathVolumeSums:     {httpx.AccessSecret, s.getRuns, get},
		wire.PathVolumeRecords:  {httpx.AccessSecret, s.getRecordSums, get},
		wire.PathVolumeScrub:    {httpx.AccessSecret, s.serveScrub, []string{fasthttp.MethodGet, fasthttp.MethodPost}},

		wire.PathOrphanCompare: {httpx.AccessSecret, s.postOrphanCompare, post},
		wire.PathOrphan:        {httpx.AccessSecret, s.getOrphanLog, get},
		wire.PathOrphanRecords: {httpx.AccessSecret, s.getOrphanRecords, get},

		wire.PathVolumeUnmerged:    {httpx.AccessSecret, s.serveUnmerged, []string{fasthttp.MethodGet, fasthttp.MethodPost}},
		wire.PathVolumePlacement:   {httpx.AccessSecret, s.postPlacement, post},
		wire.PathVolumeCopies:      {httpx.AccessSecret, s.postCopies, post},
		wire.PathReplicationStatus: {httpx.AccessSecret, s.getReplication, get},
		wire.PathReplicate:         {httpx.AccessSecret, s.getReplicate, get},
		wire.PathErasure:           {httpx.AccessSecret, s.postErasure, post},
		wire.PathShards:            {httpx.AccessSecret, s.getShards, get},
		wire.PathShard:             {httpx.AccessSecret, s.getShard, get},
		wire.PathCode:              {httpx.AccessSecret, s.getCode, get},
		wire.PathHead:              {httpx.AccessSecret, s.getHead, get},

		wire.PathColumn:         {httpx.AccessSecret, s.postColumn, post},
		wire.PathColumnKeys:     {httpx.AccessSecret, s.getColumnKeys, get},
		wire.PathColumnFragment: {httpx.AccessSecret, s.getFragment, get},
		wire.PathColumnDelete:   {httpx.AccessSecret, s.postColumnDelete, post},
		wire.PathColumnSuspect:  {httpx.AccessSecret, s.postSuspect, post},
	}
}

// queriedVolume returns the volume of ?volumeId=.
func (s *handler) queriedVolume(args *fasthttp.Args) (*replica.Volume, error) {
	id, err := unsigned(args, "volumeId", math.MaxUint32)
	if err != nil {
		return nil, err
	}
	return s.node.Volume(blob.VolumeID(id))
}

func unsigned(args *fasthttp.Args, name string, up int64) (int64, error) {
	n, err := args.GetUint(name)
	if err != nil || int64(n) > up {
		return 0, fmt.Errorf("%w %s: give a number from 0 to %d", core.ErrParameter, name, up)
	}
	return int64(n), nil
}
