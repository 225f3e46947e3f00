// Package audit writes one line of JSON for each request: to the audit log for changes, and to the access log for all requests.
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

	"weed/internal/task/outage"
	"weed/internal/text/termtext"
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

// An Access is a line of the access log.
type Access struct {
	Time      time.Time `json:"time"`
	Server    string    `json:"server"`
	From      string    `json:"from"`
	Who       string    `json:"who,omitempty"`
	Method    string    `json:"method"`
	Host      string    `json:"host"`
	Path      string    `json:"path"`
	Params    string    `json:"params,omitempty"` // the names in the query, without values
	Status    int       `json:"status"`
	BytesIn   int       `json:"bytesIn"`
	BytesOut  int       `json:"bytesOut"`
	Seconds   float64   `json:"seconds"`
	Request   string    `json:"request,omitempty"`
	UserAgent string    `json:"userAgent,omitempty"`
}

// A Log is a file of events. Its methods may be called concurrently.
type Log struct {
	path   string // "" for stdout
	broken *outage.Outage

	mu     sync.Mutex // guards the rest
	file   *os.File
	looked int64 // the second in which the path was last looked at
}

// Open appends to a file, which it makes for this user only.
func Open(path string, log *slog.Logger) (*Log, error) { return openLog("the audit log", path, log) }

// OpenAccess is Open for the access log. The path "-" is stdout.
func OpenAccess(path string, log *slog.Logger) (*Log, error) {
	if path == "-" {
		path = ""
	}
	return openLog("the access log", path, log)
}

func openLog(name, path string, log *slog.Logger) (l *Log, err error) {
	l = &Log{path: path, file: os.Stdout, broken: outage.New(log, 0, name+" loses lines", name+" is written again")}
	if path == "" {
		return l, nil
	}
	if l.file, err = open(path); err != nil {
		return nil, err
	}
	return l, nil
}

func open(path string) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
}

// Write appends an event in one write, so that processes can share a file.
func (l *Log) Write(e *Event) { l.write(e.Time, e) }

// WriteAccess is Write for the access log.
func (l *Log) WriteAccess(a *Access) { l.write(a.Time, a) }

func (l *Log) write(now time.Time, e any) {
	var line bytes.Buffer
	encoder := json.NewEncoder(&line)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(e)
	text := termtext.EscapeLines(line.Bytes()) // people read the log in a terminal
	l.mu.Lock()
	defer l.mu.Unlock()
	if second := now.Unix(); second != l.looked && l.path != "" {
		l.looked = second
		l.follow()
	}
	if err == nil {
		_, err = l.file.Write(text)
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
	if l.path == "" {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.file.Close()
}
