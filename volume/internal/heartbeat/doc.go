// Package heartbeat reports the volumes of a server to the leading master, and applies the replies. It remembers which cluster of
// masters the server belongs to. Package report decides what a heartbeat contains and when it is sent.
package heartbeat
