package disk

import (
	"path/filepath"
	"testing"
)

func TestDrives(t *testing.T) {
	sys := sampleSysfs(t)
	writeSample(t, filepath.Join(string(sys), "block/sdy/device/vpd_pg80"), "\x00\x80\x00\x24    ZL2A81C4\x1b\x00")
	writeSample(t, filepath.Join(string(sys), "block/sdz/device/serial"), "S4EWNX0R   \n")
	for want, mount := range map[string]Mount{
		"sdy (ZL2A81C4)":      {Device: "65:130"},
		"sdx, sdy (ZL2A81C4)": {Device: "0:41", Source: "/dev/sdy1"},
		"sdz (S4EWNX0R)":      {Device: "0:42", Source: "/dev/mapper/vault"},
		"":                    {Device: "0:46", Source: "nas:/export"},
	} {
		if got := sys.drives(mount); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
