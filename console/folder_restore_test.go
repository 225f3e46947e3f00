package console

import "testing"

func TestTimeBeforeTheLastDeletion(t *testing.T) {
	for name, c := range map[string]struct {
		deleted []lifetime
		want    int64
	}{
		"a slow deletion":               {[]lifetime{{1, 150_000}, {1, 100_000}, {1, 200_000}}, 99_999},
		"an earlier deletion":           {[]lifetime{{1, 100_000}, {1, 200_000}}, 199_999},
		"a write between two deletions": {[]lifetime{{1, 10}, {20, 31}, {1, 30}}, 29},
	} {
		if got := beforeLastDeletion(c.deleted).UnixMilli(); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}
