// Package chunks stores contents as blobs on the volume servers, reads them, and deletes unreferenced blobs. It knows no paths and no HTTP.
//
// Chunks are written first, and the record second. A fid is reserved in the store (a claim) before a chunk is uploaded to it. The change that writes
// a record takes its fids out of their claims. So a crash in between leaves no untracked blob. A change that removes a reference to a chunk queues a
// pending deletion (a drop). The deletion is retried until the volume servers confirm it.
package chunks
