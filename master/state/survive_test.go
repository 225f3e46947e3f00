package state

import (
	"bytes"
	"encoding/hex"
	"testing"

	"weed/internal/blob"
)

func TestLossesToSurvive(t *testing.T) {
	m := New()
	record := Survive{Losses: 2, Changing: true, Former: blob.Placement{Servers: 1}}
	command := SetSurvive(record).Bytes()
	if got, want := hex.EncodeToString(command), "0115"+"020101"; got != want || m.FormatOf(command) != 6 {
		t.Errorf("%s in format %d, want %s", got, m.FormatOf(command), want)
	}
	apply(t, m, SetSurvive(record))
	for _, bad := range []Survive{{}, {Losses: 3}, {Losses: 1, Former: record.Former}} {
		refused(t, m, SetSurvive(bad), ErrMalformed)
	}

	restored := New()
	if err := restored.Restore(bytes.NewReader(encoded(t, m))); err != nil {
		t.Fatal(err)
	}
	if needed, _ := restored.Format(); restored.Survive() != record || needed != 6 {
		t.Errorf("restored %+v in format %d", restored.Survive(), needed)
	}
}
