// Package submit stores a blob for a client: it assigns a fid, sends the blob to a volume server, and tries another volume if that
// fails.
//
// The fid of a failed attempt is never given to a client, and its blob is deleted later.
package submit
