// Package audit writes down who has changed what, one line of JSON for each request.
//
// It owns the file, and opens it again after it was moved away. It refuses to stop a request: a line that can't be written is
// reported in the server's log.
package audit

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"sync"
	"time"

	"weed/internal/outage"
)

// An Event is a request that was answered.
type Event struct {
	Time      time.Time `json:"time"`
	Server    string    `json:"server"` // master, volume, filer or s3
	Who       string    `json:"who"`
	AccessKey string    `json:"accessKey,omitempty"`
	From      string    `json:"from"`
	Method    string    `json:"method"`
	Path      string    `json:"path"`
	Params    string    `json:"params,omitempty"` // of the query and the form, without credentials
	Names     []string  `json:"names,omitempty"`  // what it was about, where the path does not say that
	Status    int       `json:"status"`
}

// A Log is a file of events. Its methods may be called concurrently.
type Log struct {
	path   string
	broken *outage.Outage

	mu     sync.Mutex // guards the rest
	file   *os.File
	looked int64 // the second in which the path was last looked at
}

// Open appends to a file, which it makes for this user only.
func Open(path string, log *slog.Logger) (*Log, error) {
	file, err := open(path)
	if err != nil {
		return nil, err
	}
	return &Log{path: path, file: file, broken: outage.New(log, 0, "the audit log loses lines", "the audit log is written again")}, nil
}

func open(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
}

// Write appends an event in one write, so that processes can share a file.
func (l *Log) Write(e *Event) {
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(e)
	l.mu.Lock()
	defer l.mu.Unlock()
	if second := e.Time.Unix(); second != l.looked {
		l.looked = second
		l.follow()
	}
	if err == nil {
		_, err = l.file.Write(line.Bytes())
	}
	l.broken.Note(err, "file", l.path)
}

// follow goes on with the file that is at the path now. If none can be made, the old one is better than nothing.
func (l *Log) follow() {
	there, _ := os.Stat(l.path)
	if own, _ := l.file.Stat(); os.SameFile(there, own) {
		return
	}
	if next, err := open(l.path); err == nil {
		_ = l.file.Close() // each write was checked
		l.file = next
	}
}

// Close closes the file.
func (l *Log) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
