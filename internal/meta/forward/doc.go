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
// Both ends send frames (link.go): calls, replies, and a status at regular times. An end that is silent for two seconds counts as gone. Arguments and
// results are MessagePack, with structs as arrays. So a change to a struct of package store changes the protocol, and needs a new Protocol byte.
package forward
