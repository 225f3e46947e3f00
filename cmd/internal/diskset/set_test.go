package diskset

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/internal/disk"
	"weed/internal/disk/roster"
	"weed/internal/disk/vfs"
	"weed/internal/security/secret"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func survey(t *testing.T, paths ...string) *Set {
	t.Helper()
	s, err := Survey(Config{Paths: paths, SameDevice: true, Log: slog.New(slog.DiscardHandler)})
	must(t, err)
	t.Cleanup(s.Close)
	return s
}

func fourPaths(t *testing.T) []string {
	paths, err := Expand([]string{t.TempDir() + "/d{1...4}"})
	must(t, err)
	return paths
}

func begin(t *testing.T, s *Set, split func() error) error {
	t.Helper()
	former, err := s.Former()
	must(t, err)
	return s.Begin(t.Context(), former, 3, secret.New(), split)
}

func machine(t *testing.T) (*Set, []string) {
	paths := fourPaths(t)
	s := survey(t, paths...)
	must(t, begin(t, s, func() error { return nil }))
	return s, paths
}

func reopen(t *testing.T, paths ...string) *Set {
	t.Helper()
	s := survey(t, paths...)
	s.Open(t.Context(), s.Secret())
	return s
}

func TestDisksChangePlaces(t *testing.T) {
	first, paths := machine(t)
	dir := first.SeatDir(first.Seats[0])
	must(t, os.Rename(paths[0], paths[0]+"-moved"))
	s := reopen(t, paths[3], paths[0]+"-moved", paths[2], paths[1])
	if got := s.SeatDir(s.Seats[0]); got != strings.Replace(dir, paths[0], paths[0]+"-moved", 1) || len(s.Disks) != 4 || len(s.Removed()) > 0 {
		t.Errorf("the seat is at %s: %+v", got, s.Layout)
	}
}

func TestOldDiskIsNotBelieved(t *testing.T) {
	first, paths := machine(t)
	without := reopen(t, paths[1:]...)
	if without.SeatDir(without.Seats[0]) != "" || !without.HasSpare() || len(without.Removed()) != 1 {
		t.Fatalf("%+v", without.Layout)
	}
	without.Move(t.Context(), 0)
	old := first.SeatDir(first.Seats[0])
	must(t, os.Mkdir(old, 0o755))

	s := reopen(t, paths...)
	if got := s.SeatDir(s.Seats[0]); filepath.Dir(got) != paths[3] || !s.HasLeftovers() {
		t.Fatalf("the seat is at %s: %+v", got, s.Layout)
	}
	s.Sweep(t.Context())
	if _, err := os.Stat(old); err == nil || s.HasLeftovers() {
		t.Error("the old directory of the seat is still there")
	}
}

// The operator has mounted the wrong disks for one start.
func TestSeatsReturnWithTheirDisks(t *testing.T) {
	first, paths := machine(t)
	for _, path := range paths[:3] {
		must(t, os.Rename(path, path+"-away"))
	}
	wrong := reopen(t, paths...)
	if wrong.IsNew() || wrong.SeatDir(wrong.Seats[0]) != "" {
		t.Fatalf("%+v", wrong.Layout)
	}
	for _, path := range paths[:3] {
		must(t, errors.Join(os.RemoveAll(path), os.Rename(path+"-away", path)))
	}
	s := reopen(t, paths...)
	for i, seat := range s.Seats {
		if got := s.SeatDir(seat); got != first.SeatDir(first.Seats[i]) {
			t.Errorf("seat %d is at %q", i, got)
		}
	}
}

func TestBareMountPointIsMissing(t *testing.T) {
	l := Layout{Machine: "m", Disks: []Disk{{ID: "a", Path: "/mnt/a", Mount: "/mnt/a"}, {ID: "b", Path: "/mnt/b", Mount: "/mnt/b"}}}
	atStart := func(_ int, doubt disk.Absence) bool { return doubt == "" }
	// The disk b is mounted where a was, and nothing where b was.
	found := []finding{{Finding: roster.Finding{Path: "/mnt/a", Mount: "/mnt/a"}, file: &file{Disk: "b", layout: l}}, {Finding: roster.Finding{Path: "/mnt/b", Mount: "/"}}}
	for range 2 {
		if v := l.match(found, atStart); v[0].disk != "b" || !errors.Is(v[1].err, disk.ErrMissing) || v[1].adopt {
			t.Fatalf("%+v", v)
		}
	}
	found[1].Mount = "/mnt/b"
	if v := l.match(found, atStart); v[1].err != nil || !v[1].adopt {
		t.Errorf("an empty disk: %+v", v[1])
	}
}

// In a container each directory is a mount, whether or not the host has mounted a disk there.
func TestEmptyDirectoryInAContainer(t *testing.T) {
	for _, c := range []struct {
		name, rootBefore, root, kind, fileSystem string
		taken                                    bool
	}{
		{"the host's bare mount point", "/", "/mnt/b", "ext4", "host", false},
		{"a directory below it", "/weed", "/mnt/b/weed", "ext4", "host", false},
		{"the same, where no file system has an id", "/", "/mnt/b", "xfs", "", false},
		{"the same, with the layout of 0.4.0", "", "/mnt/b", "ext4", "host", false},
		{"memory", "/", "/", "tmpfs", "new", false},
		{"a whole new disk", "/weed", "/", "ext4", "new", true},
		{"a new disk that is mounted like the old disk", "/weed", "/weed", "xfs", "", true},
		{"another directory of the old file system", "/volumes/old", "/volumes/new", "ext4", "old", true},
	} {
		l := Layout{Machine: "m", Disks: []Disk{{ID: "b", Path: "/disk2", Mount: "/disk2", Root: c.rootBefore}}}
		if c.rootBefore != "" && c.fileSystem != "" {
			l.Disks[0].FileSystem = "old"
		}
		found := []finding{{Finding: roster.Finding{Path: "/disk2", Mount: "/disk2"}, mount: disk.Mount{Point: "/disk2", Root: c.root, Type: c.kind}, fileSystem: c.fileSystem}}
		v := l.match(found, func(_ int, doubt disk.Absence) bool { return doubt == "" })[0]
		if v.adopt != c.taken || !c.taken && (v.disk != "b" || !errors.Is(v.err, disk.ErrMissing)) {
			t.Errorf("%s: %+v", c.name, v)
		}
	}
}

// An earlier release, or -disks.sameDevice, has put the store on one device.
func TestStoreOnOneDeviceStartsButGetsNoNewDisk(t *testing.T) {
	_, paths := machine(t)
	must(t, os.RemoveAll(paths[3]))
	var log bytes.Buffer
	s, err := Survey(Config{Paths: paths, Log: slog.New(slog.NewTextHandler(&log, nil))})
	must(t, err)
	defer s.Close()
	if s.Open(t.Context(), s.Secret()); s.At(0) == "" || !errors.Is(s.Sharing(0), ErrSameDevice) || !strings.Contains(log.String(), "does not survive") {
		t.Errorf("%v, and the log has: %s", s.Sharing(0), &log)
	}
	if err := s.Replace(t.Context(), 3, true); s.At(3) != "" || !strings.Contains(fmt.Sprint(err), "lost together") {
		t.Errorf("a new disk on the same device: %v", err)
	}
}

func TestBareMountPointBesideOtherDisks(t *testing.T) {
	for path, want := range map[string]string{"/mnt/d2/weed": "/mnt/d2", "/var/lib/weed": "", "/mnt/weed": ""} {
		found := []finding{{Finding: roster.Finding{Path: "/mnt/d1/weed", Mount: "/mnt/d1"}}, {Finding: roster.Finding{Path: path, Mount: "/"}}}
		if got := bareMountPoint(found, 1); got != want || bareMountPoint(found, 0) != "" {
			t.Errorf("%s: %q, want %q", path, got, want)
		}
	}
}

func TestDisksOfOthersAreLeftAlone(t *testing.T) {
	_, paths := machine(t)
	_, others := machine(t)
	before, err := os.ReadFile(filepath.Join(others[0], FileName))
	must(t, err)
	s := reopen(t, others[0], paths[1], paths[2], paths[3])
	if after, _ := os.ReadFile(filepath.Join(others[0], FileName)); s.At(0) != "" || !bytes.Equal(before, after) || !s.Status(0).State.Broken() {
		t.Errorf("a disk of another machine is used: %+v", s.Status(0))
	}
	if _, err := Survey(Config{Paths: []string{others[0], others[1], paths[2], paths[3]}}); !strings.Contains(fmt.Sprint(err), "never merged") {
		t.Errorf("half and half: %v", err)
	}
}

func TestFirstStartIsInterrupted(t *testing.T) {
	paths := fourPaths(t)
	first, crash := survey(t, paths...), errors.New("crash")
	if err := begin(t, first, func() error { return crash }); !errors.Is(err, crash) {
		t.Fatal(err)
	}
	// Only one disk had got its files, and another one is taken out of the list.
	must(t, errors.Join(os.RemoveAll(paths[0]), os.RemoveAll(paths[1]), os.RemoveAll(paths[2])))
	s, splits := survey(t, paths[1:]...), 0
	if !s.IsNew() || s.Secret() == nil {
		t.Fatalf("%+v", s.Layout)
	}
	must(t, begin(t, s, func() error { splits++; return nil }))
	s = reopen(t, paths[1:]...)
	for _, seat := range s.Seats {
		if s.IsNew() || splits != 1 || s.Machine != first.Machine || s.SeatDir(seat) == "" {
			t.Fatalf("%+v", s.Layout)
		}
	}
}

func TestDamagedLayoutIsFound(t *testing.T) {
	l := Layout{Machine: "m", Revision: 7, Seats: []Seat{{Name: "a", Disk: "d", Dir: "member-a"}}}
	text := encode(&l, "d")
	for i := range len(text) - 1 {
		flipped := bytes.Clone(text)
		flipped[i] ^= 1
		if f, err := decode(flipped); err == nil && (f.Disk != "d" || !bytes.Equal(encode(&f.layout, "d"), text)) {
			t.Errorf("%s was accepted", flipped)
		}
	}
	l.Seats[0].Dir = "member-a/../.."
	if _, err := decode(encode(&l, "d")); err == nil {
		t.Error("a seat outside its disk was accepted")
	}
}

// The disks that were lost have seen more changes than the disk that is recovered.
func TestRecoveryOutranksTheLostDisks(t *testing.T) {
	_, paths := machine(t)
	lost := reopen(t, paths[0], paths[1])
	for range 3 {
		lost.Renew(t.Context(), 0)
	}
	must(t, survey(t, paths[2]).KeepOnly(t.Context(), 2))
	if s := reopen(t, paths...); len(s.Seats) != 1 || filepath.Dir(s.SeatDir(s.Seats[0])) != paths[2] {
		t.Errorf("the old seats are back: %+v", s.Layout)
	}
}

func TestVolumeServerSeesOnlyItsOwnDisk(t *testing.T) {
	s, paths := machine(t)
	own := OwnDisk{FS: vfs.OS, Path: paths[0], ID: s.At(0)}
	must(t, roster.Look(own, paths[0]).Err)
	must(t, errors.Join(os.RemoveAll(paths[0]), os.Mkdir(paths[0], 0o755)))
	if err := roster.Look(own, paths[0]).Err; !errors.Is(err, disk.ErrMissing) {
		t.Errorf("an empty disk: %v", err)
	}
	if s.Refresh(t.Context()); !s.HasLeft(0) || s.HasLeft(1) {
		t.Errorf("%+v", s.Status(0))
	}
}

func TestStuckCallHoldsUpOnlyItsOwnDisk(t *testing.T) {
	if disk.MountOf("/").Device == "" {
		t.Skip("this system has no table of mounts")
	}
	places, thaw := placesAt([]string{"/mnt/a"}), make(chan struct{})
	defer close(thaw)
	onEach(places, 0, false, func(*place) bool { <-thaw; return true })
	responds := func() bool { return onEach(places, time.Minute, false, func(*place) bool { return true })[0] }
	if responds() {
		t.Error("a second call went to a disk that hangs")
	}
	if places[0].mount = "/proc"; !responds() { // another device is at its mount point
		t.Error("the new disk counts as hung")
	}
}

func TestReplaceGivesNoDiskUpForABareMountPoint(t *testing.T) {
	s, paths := machine(t)
	id := s.At(3)
	must(t, errors.Join(os.Rename(paths[3], paths[3]+".away"), os.Mkdir(paths[3], 0o700)))
	s.disk(id).Mount = paths[3]
	if err := s.Replace(t.Context(), 3, false); !isAbsence(err) || s.disk(id) == nil {
		t.Errorf("%v, and the disks are %+v", err, s.Disks)
	}
}
