// Package health explains to operators why a volume is not served well, and what helps. It changes nothing.
package health
