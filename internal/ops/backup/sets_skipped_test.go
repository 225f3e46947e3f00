package backup

import "testing"

func TestKeysOfASkippedStoreAreGivenOutAgain(t *testing.T) {
	s := newMemorySet(t, 1, 2, 3)
	s.skipped = []string{"other"}
	s.wantSaved(9)
	s.wantSaved(0)
	s.cookie++
	s.delete(3) // the fragment that is left still matches, and must not end the search
	s.put(1, 2, 4)
	if p, err := s.backUp(); err != nil || p.Added/testPieceBytes != 9 {
		t.Fatalf("the point is %+v: %v", p, err)
	}
	delete(s.columns[0], 3)
	s.wantSaved(0)
}
