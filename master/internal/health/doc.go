// Package health explains to operators why a volume is degraded, and what helps. It also forecasts when disks are full. It changes nothing.
package health
