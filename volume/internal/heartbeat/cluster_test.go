package heartbeat

import (
	"errors"
	"strings"
	"testing"
	"time"

	"weed/internal/cluster/clusterid"
	"weed/internal/wire"
	"weed/volume/internal/core"
)

func TestWhichMastersAreFollowed(t *testing.T) {
	t.Parallel()
	first := clusterid.New()
	second, rival, other := first.Next(), first.Next(), clusterid.New()
	three := []string{"a:1", "b:1", "c:1"}
	for _, row := range []struct {
		name    string
		own     clusterid.ID
		kept    []string // masters of the own cluster
		asked   []string // configured
		list    clusterid.ID
		masters []string // of the cluster of a:1, which answers
		want    string   // part of the refusal, "" for none
	}{
		{"the first", clusterid.ID{}, nil, three, first, three, ""},
		{"the same", first, three, three, first, three, ""},
		{"of the first release", first, three, three, clusterid.ID{}, three, ""},
		{"of the first release, after a recovery", second, three, three, clusterid.ID{}, three, "upgrade it"},
		{"recovered", first, three, three, second, []string{"a:1"}, ""},
		{"given up", second, []string{"b:1"}, three, first, three, "empty its -mdir"},
		{"recovered twice", second, []string{"b:1"}, three, rival, []string{"a:1"}, "only one may continue"},
		{"the only master has lost its directory", first, []string{"a:1"}, three, other, []string{"a:1"}, ""},
		{"all have", first, three, three, other, three, ""},
		{"one of three has, and was started alone", first, three, three, other, []string{"a:1"}, "lost its directory"},
		{"brought to another cluster", first, three, []string{"x:1"}, other, []string{"a:1"}, ""},
	} {
		t.Run(row.name, func(t *testing.T) {
			m := &membership{masters: row.asked, loaded: true, id: row.own, kept: clusterFile{Masters: row.kept}}
			err := m.judge(row.list, "a:1", &wire.HeartbeatReply{Masters: row.masters})
			if row.want == "" && err != nil || row.want != "" && (!errors.Is(err, core.ErrOtherMasters) || !strings.Contains(err.Error(), row.want)) {
				t.Errorf("got %v, want %q", err, row.want)
			}
		})
	}
}

func TestClusterIsKnownWhileItsFileIsWritten(t *testing.T) {
	m := &membership{loaded: true, id: clusterid.New()}
	want, got := m.cluster(), make(chan clusterid.ID, 1)
	m.mu.Lock()
	defer m.mu.Unlock()
	go func() { got <- m.cluster() }()
	select {
	case id := <-got:
		if id != want {
			t.Errorf("got %v, want %v", id, want)
		}
	case <-time.After(20 * time.Second):
		t.Error("the reader waits for the write")
	}
}
