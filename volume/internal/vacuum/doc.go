// Package vacuum compacts the volumes of a server, one at a time. Masters decide which volumes are compacted.
package vacuum
