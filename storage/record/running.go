package record

// Running is the checksum of the data of a record that arrives in pieces. It is computed from each piece while that is in memory, so the
// record need not be read from the file when it is whole. The zero value knows no record.
type Running struct {
	from, to int64 // the bytes of the file that crc covers
	end      int64 // of the data
	crc      uint32
}

// BeginRunning starts with the first bytes of a record at a file offset. It returns the zero value if they do not say where the data is.
func BeginRunning(version Version, b []byte, at int64) Running {
	if len(b) < HeaderSize+4 {
		return Running{}
	}
	from, to, err := dataRange(version, b)
	if err != nil {
		return Running{}
	}
	r := Running{from: at + from, to: at + from, end: at + to}
	r.Add(b[from:], r.from)
	return r
}

// Add takes the bytes that the file has at an offset. They count only if they follow the bytes before.
func (r *Running) Add(b []byte, at int64) {
	if at == r.to {
		b = b[:min(int64(len(b)), r.end-r.to)]
		r.crc, r.to = UpdateChecksum(r.crc, b), r.to+int64(len(b))
	}
}

// Begun reports whether r belongs to a record.
func (r *Running) Begun() bool { return r.end > 0 }

// covers reports whether r is the checksum of exactly the data of a record.
func (r *Running) covers(l *Layout) bool {
	return r.from == l.DataOffset && r.to == l.DataOffset+l.DataLength
}
