package node

import (
	"fmt"
	"path/filepath"
	"strings"

	"weed/filer"
	"weed/internal/meta/kv"
	"weed/internal/meta/kv/boltkv"
	"weed/internal/meta/kvstore"
	"weed/internal/wire"
)

const acceptEmptyFlag = "acceptEmptyStore"

// enrollment describes the store to the masters, for the server at an address on the machine ip.
func (f *storeFlags) enrollment(ip, server string) filer.Enrollment {
	e := filer.Enrollment{Server: server, AcceptEmpty: f.acceptEmpty, AcceptFlag: "-" + f.prefix + acceptEmptyFlag}
	switch {
	case f.group != nil:
		e.Location = "the group of " + strings.Join(f.group.cfg.Peers, ",")
	case f.postgresURL != "":
		e.Location = f.postgres.String()
	case f.cassandraServers != "":
		e.Location = fmt.Sprintf("keyspace %s of Cassandra at %s", f.cassandra.Keyspace, strings.Join(f.cassandra.Hosts, ","))
	case f.redis.Addr != "":
		e.Location = fmt.Sprintf("prefix %s in database %d of Redis at %s", f.redis.Prefix, f.redis.Database, f.redis.Addr)
	default:
		e.Location = f.dirLocation(ip)
	}
	if f.mayLeaveDir && f.isExternal() {
		e.Former = f.formerStore(ip)
	}
	return e
}

func (f *storeFlags) dirLocation(ip string) string {
	dir, err := filepath.Abs(f.dir)
	if err != nil {
		dir = f.dir
	}
	return dir + " on " + ip
}

// formerStore returns the embedded store in the directory, if an empty database may take its place. Otherwise it returns nil.
func (f *storeFlags) formerStore(ip string) *wire.FormerStore {
	var found kvstore.Outline
	err := boltkv.Peek(f.dir, func(r kv.Reader) error {
		found = kvstore.OutlineOf(r)
		return nil
	})
	// A fenced store was migrated, so an empty database has lost its data. Clients of buckets would take an empty store for the truth, and a
	// sync would delete their own files.
	if err != nil || found.ID == "" || found.IsFenced || found.HasBuckets {
		return nil
	}
	return &wire.FormerStore{ID: found.ID, Location: f.dirLocation(ip)}
}
