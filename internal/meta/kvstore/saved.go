package kvstore

import "weed/internal/meta/kv"

// ObjectValue returns the head or the body that a raw row holds, or nil if the row is of another table, deleted or too short.
func ObjectValue(w kv.Write) []byte {
	switch {
	case w.Table == kv.Bodies:
		return w.Value
	case w.Table != kv.Rows, len(w.Value) < headLen, w.Value[8] == bodyByID && len(w.Value) < headLen+8:
		return nil
	}
	return parseRow(w.Key, w.Value).head
}

// SettingIn returns the value of a setting, if a raw row holds that setting.
func SettingIn(w kv.Write, name string) (value string, holds bool) {
	if w.Table != kv.Settings || w.Key != name {
		return "", false
	}
	return string(w.Value[min(8, len(w.Value)):]), true
}

// FileValue returns the value of the file that a raw row holds, or nil.
func FileValue(w kv.Write) []byte {
	if w.Table != kv.Tree || len(w.Value) < headLen || w.Value[8] != kindFile {
		return nil
	}
	return w.Value[headLen:]
}
