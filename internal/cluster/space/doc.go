// Package space is the masters' one account of disk space. Allocation, repair, encoding, vacuum, -survive and status all ask it.
//
// It answers four questions:
//   - What can a server take now? See Free.
//   - What have running jobs reserved? See Ledger.
//   - What will the data finally take, and how much more fits? See Account.
//   - What takes the space now? See Parts.
//
// Its rule: a step begins only if it can finish, and leaves space for the step that frees space. A repair may use that reserve.
//
// The package has no clock and does no I/O. Its figures come from heartbeats, which are stale, and a new leader knows no reservations.
// So volume servers keep their own checks.
package space
