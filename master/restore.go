package master

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/task/pause"
	"weed/internal/wire"
	"weed/master/internal/async"
	"weed/master/internal/leadership"
	"weed/master/internal/node"
	"weed/master/internal/recovery"
	"weed/master/internal/redundancy"
	"weed/master/internal/stores"
	"weed/master/state"
	"weed/raftstore"
)

// CheckRestore returns why no cluster can take over the records of a backup, or nil.
func CheckRestore(old *wire.Records) error {
	if err := recovery.CheckSequences(old); err != nil {
		return fmt.Errorf("%w. Choose another point with -at, or restore with -bucket or -path, which gives the data new ids", err)
	}
	return nil
}

// Restore founds a cluster of one master in an empty -mdir, with the records of a backup and a new id. That master learns of
// the volumes from their servers.
func Restore(ctx context.Context, mdir string, old *wire.Records, keys []wire.S3Key) (err error) {
	if err := CheckRestore(old); err != nil {
		return err
	}
	n := node.New(node.Config{MetaDir: mdir}, slog.New(slog.DiscardHandler), async.RealTime{})
	// The only voter may start at any other address.
	raft, err := raftstore.Open(raftstore.Config{Dir: raftDir(mdir), ID: "localhost:9333", Listener: &noPeers{make(chan struct{})}, Logger: n.Log}, n.Machine)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, raft.Close()) }()
	for !raft.IsLeader() {
		if !pause.For(ctx, 10*time.Millisecond) {
			return ctx.Err()
		}
	}
	key, id := recovery.Beyond(old)
	_, idErr := state.Do(ctx, raft, state.SetClusterID(state.ClusterID(clusterid.New())))
	_, keyErr := state.Do(ctx, raft, state.RaiseKeys(key))
	_, volumeErr := state.Do(ctx, raft, state.RaiseVolumeID(id))
	// The policies of single volumes have no place yet: the master learns of the volumes at its first start.
	policies, policyErr := redundancy.RestoreCommands(old.Erasure)
	err = errors.Join(idErr, keyErr, volumeErr, policyErr, leadership.RestoreClock(mdir, old.Clock))
	for i := 0; i < len(policies) && err == nil; i++ {
		_, err = state.Do(ctx, raft, policies[i])
	}
	for i := 0; i < len(keys) && err == nil; i++ {
		_, err = state.Do(ctx, raft, state.PutS3Key(n.Machine.S3Keys().Revision, state.S3Key(keys[i])))
	}
	if err != nil {
		return err
	}
	return stores.NewBook(n).Restore(old.Stores)
}

// noPeers is a listener that never gets a connection.
type noPeers struct{ closed chan struct{} }

func (l *noPeers) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *noPeers) Close() error {
	select {
	case <-l.closed:
	default:
		close(l.closed)
	}
	return nil
}

func (l *noPeers) Addr() net.Addr { return &net.TCPAddr{} }
