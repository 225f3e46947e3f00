package httpapi

import (
	"github.com/valyala/fasthttp"

	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/master/internal/allocate"
	"weed/master/internal/node"
	"weed/master/internal/redundancy"
)

// readWrite is readWish for a request that leads to a new blob. A restore could not go on after such a blob.
func (h blobRoutes) readWrite(ctx *fasthttp.RequestCtx, bodyIsBlob bool) (allocate.Wish, error) {
	if h.Stores.IsRestoring() {
		return allocate.Wish{}, node.ErrRestoring
	}
	return h.api.readWish(ctx, bodyIsBlob)
}

// serveRecords answers wire.PathRecords.
func (h internalRoutes) serveRecords(ctx *fasthttp.RequestCtx) {
	m := h.Term.Machine
	httpx.JSON(ctx, fasthttp.StatusOK, &wire.Records{Cluster: h.Term.ClusterID().String(), LastKey: uint64(m.LastKey()),
		LastVolumeID: uint32(m.LastVolumeID()), Stores: h.Stores.Records(), Erasure: redundancy.Saved(m.View()),
		Survive: h.Term.Losses(), Replication: h.Term.DefaultPlacement().String(), Raised: redundancy.Raised(m.View()),
		Clock: h.Term.Clocks.Reading(h.Term.Now()), Inherited: h.Term.Lineage.Inherited(), Restoring: h.Term.Restore.IsUnfinished(),
		Accepted: h.Recovery.IsAccepted()})
}

// serveRecordsRestore answers wire.PathRecordsRestore.
func (h internalRoutes) serveRecordsRestore(ctx *fasthttp.RequestCtx) {
	var old wire.Records
	if !h.api.readJSON(ctx, "records of a backup", &old) {
		return
	}
	err := h.Recovery.Follow(&old)
	if err == nil {
		err = h.api.leadership.Stores.Restore(old.Stores)
	}
	if err == nil && old.Erasure != nil {
		err = h.Redundancy.Restore(old.Erasure)
	}
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// serveBackupStatus answers wire.PathBackupStatus.
func (api *Server) serveBackupStatus(ctx *fasthttp.RequestCtx) {
	var report wire.BackupStatus
	if !httpx.AllowOnly(ctx, fasthttp.MethodPost) || !api.readJSON(ctx, "report of a backup", &report) {
		return
	}
	if err := api.node.Backups.Note(report); err != nil {
		api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// serveRestoreMark answers wire.PathRestoreMark.
func (api *Server) serveRestoreMark(ctx *fasthttp.RequestCtx) {
	var mark wire.RestoreMark
	if !httpx.AllowOnly(ctx, fasthttp.MethodPost) || !api.readJSON(ctx, "mark of a restore", &mark) {
		return
	}
	if err := api.node.Restore.Note(mark); err != nil {
		api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// serveBackupStart answers wire.PathBackupStart. It reads no parameters: only the master's flags choose the target.
func (h adminRoutes) serveBackupStart(ctx *fasthttp.RequestCtx) {
	if h.api.cfg.Backups == nil {
		httpx.Error(ctx, fasthttp.StatusConflict, "the leading master has no target for backups: start all masters with -backup.to=DIRECTORY or -backup.to=s3://BUCKET/PREFIX")
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, new(h.api.cfg.Backups.Start()))
}

// serveBackupRun answers wire.PathBackupRun.
func (h adminRoutes) serveBackupRun(ctx *fasthttp.RequestCtx) {
	if !h.api.cfg.Guard.Permit(ctx) {
		return
	}
	if backups := h.api.cfg.Backups; backups != nil {
		if run, ok := backups.Find(param(ctx, "id")); ok {
			httpx.JSON(ctx, fasthttp.StatusOK, &run)
			return
		}
	}
	httpx.Error(ctx, fasthttp.StatusNotFound, "the leading master has changed, and does not know how this backup has ended: weed backup -list shows the saved points")
}

// serveSetRestore answers wire.PathSetRestore.
func (h internalRoutes) serveSetRestore(ctx *fasthttp.RequestCtx) {
	var asked wire.SetRestore
	if !h.api.readJSON(ctx, "set of a backup", &asked) {
		return
	}
	set, err := h.Redundancy.Sets.PlaceRestore(&asked)
	if err != nil {
		h.api.fail(ctx, err)
		return
	}
	httpx.JSON(ctx, fasthttp.StatusOK, &set)
}
