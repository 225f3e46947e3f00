package httpx

import (
	"net"
	"sync"
	"sync/atomic"
	"syscall"
)

const recordBatchBytes = 128 << 10

var recordBuffers = sync.Pool{New: func() any { return new([]byte) }}

// socket is what the next owner of a connection expects below TLS.
type socket interface {
	net.Conn
	syscall.Conn
}

// recordBatch is the connection below TLS. It sends the records of a long write together, because package tls makes a system call for each 16 KiB.
type recordBatch struct {
	socket
	// expected is at most what TLS is still going to write. Records are longer than their content, so the last record is never held back.
	expected atomic.Int64
	held     *[]byte // TLS writes one record at a time
}

// Write implements net.Conn.
func (b *recordBatch) Write(record []byte) (int, error) {
	more := b.expected.Add(-int64(len(record))) > 0
	if b.held == nil {
		if !more {
			return b.socket.Write(record)
		}
		b.held = recordBuffers.Get().(*[]byte)
	}
	if *b.held = append(*b.held, record...); more && len(*b.held) < recordBatchBytes {
		return len(record), nil
	}
	_, err := b.socket.Write(*b.held)
	*b.held = (*b.held)[:0]
	recordBuffers.Put(b.held)
	if b.held = nil; err != nil {
		return 0, err
	}
	return len(record), nil
}

// Write implements net.Conn. Only the cluster's own servers get batches, because each slow client would hold a buffer.
func (t *tlsConn) Write(p []byte) (int, error) {
	if t.under.trusted {
		t.records.expected.Store(int64(len(p)))
	}
	return t.Conn.Write(p)
}
