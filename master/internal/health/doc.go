// Package health explains to operators why a volume is degraded, and what helps. It changes nothing.
package health
