// Package async has what the controllers of a master run their goroutines with: jobs that end with their owner, work that concurrent
// callers share, and signals. It knows nothing of volumes or servers.
package async
