// Package buffers bounds the memory of all transfers together, and shares it fairly among uploads.
package buffers
