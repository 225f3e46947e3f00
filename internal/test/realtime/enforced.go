//go:build long

package realtime

const enforced = true
