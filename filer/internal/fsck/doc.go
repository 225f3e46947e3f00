// Package fsck compares the metadata in a store with the blobs on the volume servers, and deletes leaked chunks.
package fsck
