// Package dump writes entries and buckets as lines of JSON, and loads such lines. Listings use the same JSON.
package dump
