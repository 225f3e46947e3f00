package forward

import (
	"context"

	"weed/filer/store"
)

type (
	putQueueArgs struct {
		Name   string
		Was    store.Version
		Config store.QueueConfig
	}
	deliveredArgs struct {
		Name string
		IDs  []uint64
	}
	trimArgs struct {
		Name string
		Keep int64
	}
)

var (
	opQueues   = define(64, reads, func(ctx context.Context, l leader, _ *none) ([]store.Queue, error) { return l.Rows.Queues.Queues(ctx) })
	opPutQueue = defineChange(65, func(ctx context.Context, l leader, a *putQueueArgs) error {
		return l.Rows.Queues.PutQueue(ctx, a.Name, a.Was, a.Config)
	})
	opRemoveQueue = defineChange(66, func(ctx context.Context, l leader, name *string) error { return l.Rows.Queues.RemoveQueue(ctx, *name) })
	opSetLease    = define(67, changes, func(ctx context.Context, l leader, a *namedValue) (store.Version, error) {
		return l.Rows.Queues.SetLease(ctx, a.Name, a.Version, a.Value)
	})
	opEvents = define(68, reads, func(ctx context.Context, l leader, a *nameAndCount) ([]store.Queued, error) {
		return l.Rows.Queues.Events(ctx, a.Name, a.Count)
	})
	opDelivered = defineChange(69, func(ctx context.Context, l leader, a *deliveredArgs) error {
		return l.Rows.Queues.Delivered(ctx, a.Name, a.IDs)
	})
	opTrim = define(70, changes, func(ctx context.Context, l leader, a *trimArgs) (int64, error) {
		return l.Rows.Queues.Trim(ctx, a.Name, a.Keep)
	})
)

var _ store.Queues = buckets{}

func (b buckets) Queues(ctx context.Context) ([]store.Queue, error) {
	return opQueues.call(ctx, b.client, none{})
}

func (b buckets) PutQueue(ctx context.Context, name string, was store.Version, config store.QueueConfig) error {
	return opPutQueue.exec(ctx, b.client, putQueueArgs{name, was, config})
}

func (b buckets) RemoveQueue(ctx context.Context, name string) error {
	return opRemoveQueue.exec(ctx, b.client, name)
}

func (b buckets) SetLease(ctx context.Context, name string, was store.Version, lease []byte) (store.Version, error) {
	return opSetLease.call(ctx, b.client, namedValue{name, was, lease})
}

func (b buckets) Events(ctx context.Context, name string, limit int) ([]store.Queued, error) {
	return opEvents.call(ctx, b.client, nameAndCount{name, limit})
}

func (b buckets) Delivered(ctx context.Context, name string, ids []uint64) error {
	return opDelivered.exec(ctx, b.client, deliveredArgs{name, ids})
}

func (b buckets) Trim(ctx context.Context, name string, keep int64) (int64, error) {
	return opTrim.call(ctx, b.client, trimArgs{name, keep})
}
