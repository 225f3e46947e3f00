// Package forward takes the operations of store.Store to the leader of a group.
//
// A Server runs beside each member of the group. A Client is the store of a filer or a gateway. It keeps one connection to each member, hears from
// each whether it leads, and sends whole operations to the leader. Operations that are ready together share a write. If the leader is in the same
// process, the client calls it directly.
//
// An operation that has certainly changed nothing is sent again, to the next leader. A change whose connection breaks fails with
// store.ErrUnavailable, and so does every operation while no leader is found.
//
// # On the wire
//
// Both ends send frames (link.go): calls, replies, and a status at regular times. A client leaves a member that is silent for
// two seconds, unless a change waits for its reply and no other member leads.
//
// Each status names the highest version of the protocol that its sender knows, in bytes that release 0.3.0 sets to zero and ignores. An end uses
// version 0 until it has heard the other end, and then the highest common version. Each frame names its version, and a reply has that of its call.
//
// # A new field or operation
//
// Neither needs a new version. Add a field at the end of its struct, with the tag `codec:"-"`, and run go test -update. While the field has
// its zero value it is not sent. A leader that does not know it refuses the call by name, and a client skips it in a result.
package forward
