// Package repair makes and moves copies of volumes: after a copy was missing for too long, for a drain, for another placement,
// and when an operator asks.
//
// It only sends commands. A server becomes a member when the primary has brought it up to date and asks for that. Every step
// follows from the records and the heartbeats, so the next leader can repeat it. A copy is deleted only if it was made for a
// change that is given up, if its volume was moved away from it, if the new placement does not need it, or if it is outdated
// and fills its disk.
package repair
