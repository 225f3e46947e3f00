// Package async runs the goroutines of a master's controllers: jobs that end with their owner, work that concurrent callers share,
// signals, and the clock. It knows nothing of volumes or servers.
package async
