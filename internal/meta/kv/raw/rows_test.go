package raw

import (
	"reflect"
	"testing"

	"weed/internal/meta/kv"
)

// Whatever is read is written and read again as the same rows. An empty value stays different from a deleted row.
func FuzzRows(f *testing.F) {
	f.Add(AppendRow(AppendRow(nil, kv.Write{Table: kv.Rows, Key: "k", Value: []byte{}}), kv.Write{Table: kv.Tree, Key: "gone"}))
	f.Add([]byte{1, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 1})
	f.Add([]byte{1, 1, 'k'})
	f.Fuzz(func(t *testing.T, b []byte) {
		_ = EachRow(b, func(w kv.Write) error {
			if again, rest, err := CutRow(AppendRow(nil, w)); err != nil || len(rest) > 0 || !reflect.DeepEqual(again, w) {
				t.Errorf("%+v became %+v, %v", w, again, err)
			}
			return nil
		})
	})
}
