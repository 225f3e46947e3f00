// Package async runs the goroutines of a master's controllers: jobs that end with their owner, work that concurrent callers share, and
// signals. It knows nothing of volumes or servers.
package async
