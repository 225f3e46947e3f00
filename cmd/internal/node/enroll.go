package node

import (
	"fmt"
	"path/filepath"
	"strings"

	"weed/filer"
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
		dir, err := filepath.Abs(f.dir)
		if err != nil {
			dir = f.dir
		}
		e.Location = dir + " on " + ip
	}
	return e
}
