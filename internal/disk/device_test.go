package disk

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sampleMounts are the mounts of a container. None of their devices is in /dev.
const sampleMounts = `700 600 0:50 / / rw,relatime master:1 - overlay overlay rw,lowerdir=/l,upperdir=/u,workdir=/w
701 700 0:41 /one /btrfs1 rw,relatime - btrfs /dev/sdx1 rw,subvolid=256,subvol=/one
702 700 0:41 /two /btrfs2 rw,relatime - btrfs /dev/sdx1 rw,subvolid=257,subvol=/two
703 700 65:130 / /beside\040btrfs rw,relatime shared:3 master:2 - ext4 /dev/sdy2 rw
704 700 0:42 / /encrypted rw,relatime - btrfs /dev/mapper/vault rw,subvolid=5,subvol=/
705 700 65:146 / /beside-encrypted rw,relatime - xfs /dev/sdz2 rw
706 700 0:43 / /zfs1 rw,relatime - zfs tank/one rw,xattr,noacl
707 700 0:44 /weed /zfs2 rw,relatime - zfs tank rw,xattr,noacl
708 700 0:45 / /zfs3 rw,relatime - zfs tank2/one rw,xattr,noacl
709 700 0:46 / /nfs1 rw,relatime - nfs4 nas:/export/one rw,vers=4.2,hard,proto=tcp
710 700 0:47 / /nfs2 rw,relatime - nfs NAS:/export/two rw,vers=3,hard,proto=tcp
711 700 0:48 / /smb rw,relatime - cifs //nas/share rw,vers=3.1.1
712 700 0:49 / /nfs3 rw,relatime - nfs4 [2001:db8::1]:/export rw,vers=4.2
713 700 0:51 / /nfs4 rw,relatime - autofs systemd-1 rw,fd=5
714 713 0:52 / /nfs4 rw,relatime - nfs4 [2001:db8::2]:/export rw,vers=4.2
715 700 0:53 / /memory rw,relatime - tmpfs  rw
`

func writeSample(t *testing.T, name, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		t.Fatal(err)
	}
	var err error
	if target, isLink := strings.CutPrefix(text, "-> "); isLink {
		err = os.Symlink(target, name)
	} else {
		err = os.WriteFile(name, []byte(text), 0o644)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// sampleSysfs has a btrfs on sdx1 and sdy1, and another btrfs on the encrypted sdz1.
func sampleSysfs(t *testing.T) sysfs {
	root := t.TempDir()
	write := func(name, text string) { writeSample(t, filepath.Join(root, name), text) }
	link := func(name, device string) { write(name, "-> "+filepath.Join(root, "devices", device)) }
	for _, partition := range []string{"sdx/sdx1", "sdy/sdy1", "sdy/sdy2", "sdz/sdz1", "sdz/sdz2"} {
		write("devices/"+partition+"/partition", "1\n")
		link("class/block/"+filepath.Base(partition), partition)
	}
	write("devices/dm-7/dm/name", "vault\n")
	for name, device := range map[string]string{"class/block/dm-7": "dm-7", "devices/dm-7/slaves/sdz1": "sdz/sdz1", "dev/block/65:130": "sdy/sdy2",
		"dev/block/65:146": "sdz/sdz2", "fs/btrfs/a/devices/sdx1": "sdx/sdx1", "fs/btrfs/a/devices/sdy1": "sdy/sdy1", "fs/btrfs/b/devices/dm-7": "dm-7"} {
		link(name, device)
	}
	return sysfs(root)
}

func TestDirectoriesThatAreLostTogether(t *testing.T) {
	sys, mounts := sampleSysfs(t), ParseMounts(sampleMounts)
	groups := [][]string{{"/btrfs1", "/btrfs2/weed", "/beside btrfs"}, {"/encrypted", "/beside-encrypted"}, {"/zfs1", "/zfs2"}, {"/zfs3"},
		{"/nfs1", "/nfs2", "/smb"}, {"/nfs3"}, {"/nfs4"}, {"/memory"}, {"/data", "/zfs10"}}
	for _, group := range groups {
		for _, dir := range group {
			names := sys.namesBelow(mounts.Above(dir))
			for _, other := range slices.Concat(groups...) {
				others := sys.namesBelow(mounts.Above(other))
				if together := slices.ContainsFunc(names, func(n string) bool { return slices.Contains(others, n) }); together != slices.Contains(group, other) {
					t.Errorf("%s is on %q, and %s is on %q", dir, names, other, others)
				}
			}
		}
	}
	// Without sysfs the table is enough for the subvolumes of one btrfs.
	if none := sysfs(t.TempDir()); !slices.Equal(none.namesBelow(mounts.Above("/btrfs1")), none.namesBelow(mounts.Above("/btrfs2"))) {
		t.Error("two subvolumes count as two disks")
	}
}

func TestBusyFileSystemsShowProgress(t *testing.T) {
	sys, mounts := sampleSysfs(t), ParseMounts(sampleMounts)
	// Each directory has the device that completes a write. It is "" where no device can be seen, and so every stall counts as busy.
	for dir, device := range map[string]string{"/btrfs1": "sdy/sdy1", "/encrypted": "dm-7", "/beside btrfs": "sdy/sdy2", "/zfs1": "", "/nfs1": ""} {
		progress := sys.progressOf(mounts.Above(dir))
		before := progress()
		if device != "" {
			if progress() != before {
				t.Errorf("%s shows progress while its devices complete nothing", dir)
			}
			writeSample(t, filepath.Join(string(sys), "devices", device, "stat"), "  1  0  8  0  77  0  616  9  0  9  9\n")
		}
		if progress() <= before {
			t.Errorf("%s shows no progress", dir)
		}
	}
	if progress := sys.progressOf(mounts.Above("/memory")); progress() != 0 {
		t.Error("tmpfs counts as busy")
	}
}

func FuzzParseMounts(f *testing.F) {
	f.Add(sampleMounts, "/zfs1/weed")
	f.Fuzz(func(t *testing.T, table, path string) {
		if m := ParseMounts(table).Above(path); !strings.HasPrefix(path, strings.TrimSuffix(m.Point, "/")) {
			t.Errorf("%q is not below %q", path, m.Point)
		}
	})
}

// A volume of LVM on two partitions is lost with either drive.
func TestDrivesBelow(t *testing.T) {
	sys := t.TempDir()
	for _, name := range []string{"sda/sda1/partition", "sdb/sdb2/partition", "dm-0/slaves"} {
		if err := os.MkdirAll(filepath.Join(sys, name), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for _, partition := range []string{"sda/sda1", "sdb/sdb2"} {
		if err := os.Symlink(filepath.Join(sys, partition), filepath.Join(sys, "dm-0/slaves", filepath.Base(partition))); err != nil {
			t.Fatal(err)
		}
	}
	if got := drivesBelow(filepath.Join(sys, "dm-0")); !slices.Equal(got, []string{"the device sda", "the device sdb"}) {
		t.Error(got)
	}
}
