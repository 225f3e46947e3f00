// Package diskset knows the disks of `weed server -disks`: which disk is at which path, whether it works, and which disks hold the
// machine's members of Raft. It starts no server.
//
// Every disk has the whole layout in the file .weed.machine, and the highest revision counts. The layout only chooses what to start.
// If it is outdated, Raft and the replication of volumes still refuse old data.
//
// Invariants:
//   - Nothing is written to a path that does not lead to its disk.
//   - A new store begins only if no directory has a layout.
//   - No call waits long for a disk, and at most three calls are stuck in each.
package diskset

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
	"weed/internal/security/secret"
)

const (
	// FileName is the name of the layout on each disk.
	FileName = ".weed.machine"
	// SecretName is the name of a generated secret on each disk.
	SecretName = "cluster.secret"

	// A layout gets the second version only if release 0.4.0 would misread it: it has a fast directory, or more than three seats.
	firstVersion, latestVersion = 1, 2
	// FewSeats survive the loss of one disk, and ManySeats the loss of two.
	FewSeats, ManySeats = 3, 5
	// maxLeft bounds Layout.Left, because a disk may never come back.
	maxLeft = 32
)

// Layout is what a machine remembers.
type Layout struct {
	Machine  string `json:"machine"` // its name, which never changes
	Revision uint64 `json:"revision"`
	Disks    []Disk `json:"disks"`
	Seats    []Seat `json:"seats"`
	// Left are the directories that seats had before. They are deleted when the seats have caught up.
	Left []Seat `json:"left,omitempty"`
	// Pending is set until every disk has the first layout, and is split from its former server. No server starts before that.
	Pending bool `json:"pending,omitempty"`
	// Clustered says that a majority needs other machines.
	Clustered bool `json:"clustered,omitempty"`
	// Secrets are the ids of the lines of SecretName, in their order. A disk whose file differs from its own list was edited by the operator.
	Secrets []string `json:"secrets,omitempty"`
	// RemovedSecrets are the ids of the lines that the operator has removed. A disk that was away must not bring them back.
	RemovedSecrets []string `json:"removedSecrets,omitempty"`
}

// Disk is what a machine remembers of one disk.
type Disk struct {
	ID     string `json:"id"`
	Path   string `json:"path"`             // where it was seen last
	Mount  string `json:"mount,omitempty"`  // the mount point that it was stored below
	Server string `json:"server,omitempty"` // the id of its volume server, once that is known
	// FileSystem is the id of its file system, if that has one. Root is the directory of that file system which was shown at Mount.
	FileSystem string `json:"fileSystem,omitempty"`
	Root       string `json:"root,omitempty"`
	// Drives is as in roster.Entry.
	Drives string `json:"drives,omitempty"`
	// Fast says that it is for a seat only, and has no volume server.
	Fast bool `json:"fast,omitempty"`
	// Drained repeats the masters' mark. So the disk gets no seat after a start either, before a leader has responded.
	Drained bool `json:"drained,omitempty"`
}

// note records where the disk was found.
func (d *Disk) note(f *finding) {
	d.Path, d.Mount, d.FileSystem, d.Root, d.Fast = f.Path, f.Mount, f.fileSystem, f.mount.Root, f.fast
	d.Drives = cmp.Or(f.Drives, d.Drives)
	if f.Server != "" {
		d.Server = f.Server
	}
}

// unmounted reports whether a directory is on the file system above the disk's mount point.
func (d *Disk) unmounted(f *finding) bool {
	return (&roster.Entry{Mount: d.Mount}).Unmounted(f.Finding)
}

// A Seat is a master together with a member of the metadata group. Its address stays when it moves to another disk.
type Seat struct {
	Name string `json:"name"`
	Disk string `json:"disk,omitempty"` // stays until the seat has moved, also if that disk was replaced: it may come back
	// Dir is the directory on that disk with "master" and "filer". Each move gets a new one, so a seat never finds what it has left behind.
	Dir string `json:"dir,omitempty"`
	// Settled is a revision that the disk got after the directory had learned of all of ManySeats, or 0. See renewSetBack.
	Settled uint64 `json:"settled,omitempty"`
}

// ConvertedDir is the Dir of a seat whose state is from the time with -dir.
const ConvertedDir = "."

// seatPrefix begins the Dir of every other seat.
const seatPrefix = "member-"

func newName() string { return strings.ToLower(rand.Text()[:8]) }

func (l *Layout) disk(id string) *Disk {
	if i := slices.IndexFunc(l.Disks, func(d Disk) bool { return d.ID == id }); i >= 0 {
		return &l.Disks[i]
	}
	return nil
}

// clone returns a copy that shares no memory with the layout.
func (l *Layout) clone() *Layout {
	c := *l
	c.Disks, c.Seats, c.Left = slices.Clone(l.Disks), slices.Clone(l.Seats), slices.Clone(l.Left)
	c.Secrets, c.RemovedSecrets = slices.Clone(l.Secrets), slices.Clone(l.RemovedSecrets)
	return &c
}

// move gives a seat an empty directory on a disk.
func (l *Layout) move(seat int, disk string) {
	s := &l.Seats[seat]
	if s.Disk != "" {
		l.Left = append(l.Left[max(len(l.Left)-maxLeft+1, 0):], *s)
	}
	s.Disk, s.Dir, s.Settled = disk, seatPrefix+newName(), 0
}

func (l *Layout) version() int {
	if len(l.Seats) > FewSeats || slices.ContainsFunc(l.Disks, func(d Disk) bool { return d.Fast }) {
		return latestVersion
	}
	return firstVersion
}

// file is the content of FileName. The layout is kept as text, because the checksum covers those bytes.
type file struct {
	Version int             `json:"version"`
	Disk    string          `json:"disk"`
	CRC     uint32          `json:"crc"`
	Text    json.RawMessage `json:"layout"`

	layout Layout
}

func (f *file) sum() uint32 { return crc32.ChecksumIEEE(append([]byte(f.Disk), f.Text...)) }

func encode(l *Layout, disk string) []byte {
	f := file{Version: l.version(), Disk: disk}
	f.Text, _ = json.Marshal(l) // it has only strings, numbers and booleans
	f.CRC = f.sum()
	text, _ := json.Marshal(f)
	return append(text, '\n')
}

var errDamaged = errors.New(FileName + " is damaged")

func decode(text []byte) (*file, error) {
	var f file
	if json.Unmarshal(text, &f) != nil {
		return nil, errDamaged
	}
	if f.Version > latestVersion {
		return nil, fmt.Errorf("%s %w", FileName, roster.ErrNewer)
	}
	if f.CRC != f.sum() || json.Unmarshal(f.Text, &f.layout) != nil || f.Disk == "" || f.layout.Machine == "" || len(f.layout.Seats) == 0 {
		return nil, errDamaged
	}
	for _, s := range slices.Concat(f.layout.Seats, f.layout.Left) { // a seat's directory is deleted in the end
		if s.Disk != "" && s.Dir != ConvertedDir && (!strings.HasPrefix(s.Dir, "member-") || filepath.Base(s.Dir) != s.Dir) {
			return nil, errDamaged
		}
	}
	return &f, nil
}

// readFile returns nil if a directory has no layout.
func readFile(dir string) (*file, error) {
	text, err := os.ReadFile(filepath.Join(dir, FileName))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	return decode(text)
}

// Check returns an error unless a path leads to the disk with an id.
func Check(dir, id string) error {
	_, err := readOwn(dir, id)
	return err
}

func readOwn(dir, id string) (*file, error) {
	f, err := readFile(dir)
	if err == nil && (f == nil || f.Disk != id) {
		return nil, fmt.Errorf("%s: %w", dir, errGone)
	}
	return f, err
}

// A finding is what a look at a directory has found.
type finding struct {
	roster.Finding
	fast    bool  // the path is one of Config.Fast
	file    *file // nil if there is none, or if it is damaged
	damaged bool
	secret  *secret.Secret // nil if there is none that can be read

	mount      disk.Mount
	fileSystem string
	devices    []string // nil if directories on one device count as separate disks
}

// isEmpty reports whether no server has had the directory.
func (f *finding) isEmpty() bool { return f.file == nil && !f.damaged && !f.Used && !f.State }

func look(dir string, sameDevice bool) (f finding) {
	if f.Finding = roster.Look(vfs.OS, dir); f.Err != nil {
		return f
	}
	// Without the server's id nothing tells which disk this is, and the error of the read says more than that it is a stranger.
	if f.file, f.Err = readFile(dir); errors.Is(f.Err, errDamaged) || badsector.Is(f.Err) && f.Server != "" {
		f.damaged, f.Err = true, nil
	}
	f.secret, _ = secret.Read(filepath.Join(dir, SecretName)) // the other disks have it too
	f.mount = disk.MountOf(dir)
	if f.fileSystem = fileSystemOf(dir, f.mount); !sameDevice {
		f.devices = disk.DevicesOf(dir)
	}
	return f
}

// write stores the layout on a disk. Unless adopt is set, the path must lead to the disk already. own is the secret to keep there, or nil.
func write(dir, id string, l *Layout, own *secret.Secret, adopt bool) error {
	writeLayout := func() error { return vfs.Replace(vfs.OS, filepath.Join(dir, FileName), 0o640, encode(l, id)) }
	if adopt { // the layout comes first, because a directory with only a secret looks like the directory of another server
		err := os.MkdirAll(dir, 0o750)
		if err == nil {
			err = vfs.OS.SyncDir(filepath.Dir(dir))
		}
		if err == nil {
			err = writeLayout()
		}
		if err != nil {
			return err
		}
		return writeSecret(dir, &Layout{}, l, own)
	}
	before, err := readOwn(dir, id)
	if err == nil { // the secret comes first, because a file that differs from the disk's layout counts as the operator's latest edit
		err = writeSecret(dir, &before.layout, l, own)
	}
	if err != nil {
		return err
	}
	return writeLayout()
}
