package wire

import "testing"

// The words are those that releases up to 0.5.0 send and match.
func TestReadOnlyCausesKeepTheirWords(t *testing.T) {
	for words, causes := range map[string]ReadOnlyCauses{
		"": 0,
		"marked by the operator, damaged, no space left on the disk":    ReadOnlyMarked | ReadOnlyDamaged | ReadOnlyNoSpace,
		"damaged (its log has lost its end), full":                      ReadOnlyLostEnd | ReadOnlyFull,
		"its files can't be written, its version 1 keeps no attributes": ReadOnlyFiles | ReadOnlyOldVersion,
		"its time to live has expired, its disk can't be written":       ReadOnlyExpired | ReadOnlyDisk,
	} {
		older := VolumeInfo{ReadOnlyReason: words}
		if causes.String() != words || older.Causes() != causes {
			t.Errorf("%q: written as %q, read as %b", words, causes, older.Causes())
		}
	}
}

func TestReadOnlyCausesCountAndNotTheirWords(t *testing.T) {
	got, err := UnpackVolumes(PackVolumes(nil, []VolumeInfo{
		{ReadOnlyCauses: ReadOnlyFull, ReadOnlyReason: "not damaged"}, {ReadOnlyReason: "full, haunted"}}))
	if err != nil || got[0].Causes() != ReadOnlyFull || got[1].Causes().IsHarmless() {
		t.Errorf("%+v, %v", got, err)
	}
}
