// Package fsck compares the names in a store with the blobs on the volume servers, and deletes leaked chunks.
package fsck
