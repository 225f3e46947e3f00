package state

import (
	"slices"
	"testing"

	"weed/internal/blob"
)

func TestVolumesFrom(t *testing.T) {
	m := New()
	ids := []blob.VolumeID{1, 2, 255, 256, 300, 65535, 65536, 70000, 1 << 24, 1<<24 + 1, MaxAdopted}
	edit := m.live.edit
	for _, id := range ids {
		m.live.volumes = place(m.live.volumes, edit, id, &Volume{ID: id})
	}
	for _, from := range append([]blob.VolumeID{0, 3, 257, 66000, 1<<24 + 2}, ids...) {
		var got []blob.VolumeID
		for v := range m.View().VolumesFrom(from) {
			got = append(got, v.ID)
		}
		at, _ := slices.BinarySearch(ids, from)
		if !slices.Equal(got, ids[at:]) {
			t.Errorf("from %d: %v", from, got)
		}
	}
}
