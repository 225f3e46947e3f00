// Package buckets gives package objects the chunks and rules that it shares with files, and turns directories into buckets.
package buckets
