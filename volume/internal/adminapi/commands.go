package adminapi

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"weed/internal/blob"
	"weed/internal/http/httpx"
	"weed/internal/wire"
	"weed/replica"
	"weed/storage"
	"weed/volume/internal/core"
	"weed/volume/internal/disks"
)

// MaxCommandBytes bounds the body of a command.
const MaxCommandBytes = 64 << 10

// readCommand decodes the command of a master or an operator.
func (s *handler) readCommand(ctx *fasthttp.RequestCtx, order any) error {
	if err := s.cfg.Heartbeat.CheckCommand(string(ctx.QueryArgs().Peek(wire.ClusterParam))); err != nil {
		return err
	}
	body, err := httpx.ReadBody(ctx, s.cfg.Budget, MaxCommandBytes)
	if err != nil {
		return err
	}
	defer body.Release()
	if err := json.Unmarshal(body.Bytes, order); err != nil {
		return fmt.Errorf("%w: the command is not the expected JSON: %w", core.ErrParameter, err)
	}
	return nil
}

// postCreate makes a new, empty volume.
func (s *handler) postCreate(ctx *fasthttp.RequestCtx) {
	var order wire.CreateVolume
	err := s.readCommand(ctx, &order)
	if err == nil {
		err = s.create(order)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	s.node.Changed()
	s.answerVolume(ctx, blob.VolumeID(order.ID))
}

func (s *handler) create(order wire.CreateVolume) error {
	if order.Column != (wire.Column{}) {
		return s.createColumn(order)
	}
	placement, err := blob.ParsePlacement(order.Replication)
	if err != nil {
		return err
	}
	ttl, err := blob.ParseTTL(order.TTL)
	if err != nil {
		return err
	}
	if order.ID == 0 {
		return fmt.Errorf("%w: a volume's id is at least 1", core.ErrParameter)
	}
	id, create := blob.VolumeID(order.ID), (*storage.Store).CreateCopy
	if order.Reserve {
		create = (*storage.Store).CreateInReserve
	}
	var v *replica.Volume
	if order.Config == nil && (order.Bytes > 0 || placement.Copies() > 1) { // the volume exists on other servers
		_, err = s.node.Store.CreateOutside(id, func(in *storage.Store) (*storage.Volume, error) {
			return create(in, id, order.Collection, placement, ttl, order.Revision, order.Bytes)
		})
	} else if v, err = s.node.Store.CreateCopy(id, order.Collection, placement, ttl, order.Revision, order.Bytes); err == nil {
		err = s.group(v, order.Config)
	}
	if err == nil {
		s.node.Log.Info("volume created", "volume", order.ID, "collection", order.Collection,
			"replication", placement.String(), "ttl", ttl.String())
	}
	return err
}

func (s *handler) createColumn(order wire.CreateVolume) error {
	if order.TTL != "" || order.Column.Phase > wire.ColumnFormer {
		return fmt.Errorf("%w: a column has no time to live, and one of three phases", core.ErrParameter)
	}
	_, err := s.node.Store.CreateColumn(blob.VolumeID(order.ID), order.Collection, order.Column)
	if err == nil {
		s.node.Log.Info("column created", "volume", order.ID, "collection", order.Collection, "first", order.Column.First)
	}
	return err
}

// group puts a new volume into a group. With a first configuration it forms that group. Without one it waits to join an existing group.
func (s *handler) group(v *replica.Volume, first *wire.VolumeConfig) error {
	if first == nil {
		if v.Placement().Copies() == 1 {
			return nil
		}
		_, err := s.node.Store.Join(v, nil)
		return err
	}
	c := core.ConfigOf(*first)
	if c.Copies <= 1 && len(c.Members) == 1 {
		v.SetRecord(c)
		return nil
	}
	_, err := s.node.Store.Join(v, &c)
	return err
}

// postDelete removes a volume's files.
func (s *handler) postDelete(ctx *fasthttp.RequestCtx) {
	var order wire.DeleteVolume
	err := s.readCommand(ctx, &order)
	if err == nil {
		err = s.node.Store.Delete(blob.VolumeID(order.ID), order.Collection)
	}
	if err != nil {
		s.fail(ctx, err)
		return
	}
	s.node.Log.Info("volume deleted", "volume", order.ID, "collection", order.Collection)
	s.node.Changed()
	httpx.JSON(ctx, fasthttp.StatusOK, struct{}{})
}

// postMark sets or clears the operator's read-only mark.
func (s *handler) postMark(ctx *fasthttp.RequestCtx) {
	var order wire.MarkVolume
	if err := s.readCommand(ctx, &order); err != nil {
		s.fail(ctx, err)
		return
	}
	v, err := s.node.Volume(blob.VolumeID(order.ID))
	if err != nil {
		s.fail(ctx, err)
		return
	}
	if err := v.SetReadOnly(storage.CauseOperator, order.ReadOnly); err != nil {
		s.fail(ctx, err)
		return
	}
	s.node.Changed()
	s.answerVolume(ctx, v.ID())
}

// postDisk carries out an operator's command for a disk.
func (s *handler) postDisk(ctx *fasthttp.RequestCtx) {
	var order wire.DiskCommand
	if err := s.readCommand(ctx, &order); err != nil {
		s.fail(ctx, err)
		return
	}
	switch answer, err := s.cfg.CommandDisk(order); {
	case errors.Is(err, disks.ErrRefused):
		httpx.Error(ctx, fasthttp.StatusConflict, err.Error())
	case err != nil:
		s.fail(ctx, err)
	default:
		s.cfg.Heartbeat.Flush() // so that the next disk.list shows the change
		httpx.JSON(ctx, fasthttp.StatusOK, &answer)
	}
}
