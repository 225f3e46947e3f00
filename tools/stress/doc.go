// Package stress holds the script of "make stress", and its tests.
package stress
