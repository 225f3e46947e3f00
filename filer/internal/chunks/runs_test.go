package chunks

import (
	"bytes"
	"testing"

	"weed/internal/blob"
)

func TestChunksOfARunShareAVolume(t *testing.T) {
	const chunkBytes = 2 << 20
	const perRun = runBytes / chunkBytes
	s, _ := startStore(t)
	content := make([]byte, runBytes+2*chunkBytes)
	in, err := s.Write(t.Context(), bytes.NewReader(content), int64(len(content)), Placement{}, chunkBytes, "")
	if err != nil {
		t.Fatal(err)
	}
	defer in.Abort()
	var offset int64
	for i, c := range in.Chunks {
		// The second run goes elsewhere, so that a large content uses several disks.
		if same := c.FID.Volume == in.Chunks[0].FID.Volume; same != (offset < runBytes) {
			t.Errorf("chunk %d at byte %d is on volume %d, and the first chunk on volume %d", i, offset, c.FID.Volume, in.Chunks[0].FID.Volume)
		}
		offset += c.Size
	}
	if len(in.Chunks) <= perRun {
		t.Errorf("only %d chunks", len(in.Chunks))
	}
}

func TestVolumesTakeTurnsHoweverManyTracksTheyHave(t *testing.T) {
	c := &claims{tracks: 4, open: map[Placement]*claim{}}
	volumes := []blob.VolumeID{0, 0, 0, 1}
	for track, volume := range volumes {
		at := Placement{large: true, track: uint32(track)}
		c.open[at] = &claim{key: at, first: blob.FileID{Volume: volume}}
	}
	var runs [2]int
	for range 20 {
		runs[volumes[c.nextTrack(Placement{large: true, InlineBytes: 1})]]++
	}
	if runs != [2]int{10, 10} {
		t.Errorf("the volumes get %v runs", runs)
	}
}
