// Package demo holds demo.sh, which is what a newcomer sees of "make demo", and no Go code. Its tests run the commands that
// README.md and docs/reference/files-and-blobs.md show and the targets of the Makefile behind them, so that these stay true.
package demo
