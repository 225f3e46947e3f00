package fsck

import (
	"context"
	"strconv"

	"weed/filer/store"
)

// A rebuild skips the keys that fewer than k columns have. Only the metadata knows whether such a stripe is garbage or a part of an object.
// So the leader names the skipped keys with a token, and warns until each store has been verified after it got that token.
const (
	skippedSetting = "skipped"        // the last token from the leader
	judgedSetting  = "skipped/judged" // the token with which the last complete run began
)

func readNumber(ctx context.Context, s store.Store, name string) (uint64, store.Version, error) {
	text, version, err := s.Setting(ctx, name)
	number, _ := strconv.ParseUint(string(text), 10, 64) // most stores have no such setting
	return number, version, err
}

func writeNumber(ctx context.Context, s store.Store, name string, number uint64) error {
	known, version, err := readNumber(ctx, s, name)
	if err == nil && known != number {
		_, err = s.SetSetting(ctx, name, version, strconv.AppendUint(nil, number, 10))
	}
	return err
}

// NoteSkipped passes wire.StoreVerdict.Skipped on to all servers of a store.
func NoteSkipped(ctx context.Context, s store.Store, token uint64) error {
	return writeNumber(ctx, s, skippedSetting, token)
}

// Judged returns wire.StripeReport.Judged. Call it before LostFiles, which then includes what that run has found.
func Judged(ctx context.Context, s store.Store) (uint64, error) {
	token, _, err := readNumber(ctx, s, judgedSetting)
	return token, err
}

// owesJudgement reports whether the leader has a new token.
func owesJudgement(ctx context.Context, s store.Store) bool {
	wanted, _, err := readNumber(ctx, s, skippedSetting)
	if err != nil || wanted == 0 {
		return false
	}
	judged, err := Judged(ctx, s)
	return err == nil && judged != wanted
}
