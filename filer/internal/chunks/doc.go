// Package chunks stores contents as blobs on the volume servers, reads them, and deletes the ones that nothing refers to. It knows
// no paths and no HTTP.
//
// Chunks come first, and the record second. A fid is reserved in the store (a claim) before a chunk is uploaded to it. The change
// that writes a record takes its fids out of their claims. So whatever dies in between, no blob is left that nothing knows.
// A change that lets go of a chunk queues it (a drop), and the chunk is deleted until the volume servers confirm that.
package chunks
