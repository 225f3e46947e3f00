package state

import (
	"bytes"
	"errors"
	"testing"

	"weed/internal/cluster/clusterid"
)

func TestOnlyABlankClusterInherits(t *testing.T) {
	m, id := New(), clusterid.New()
	m.Apply(SetClusterID(ClusterID(id)).Bytes())
	for _, step := range []struct {
		line    clusterid.Line
		isFinal bool
		err     error
		want    clusterid.Line
	}{{0, false, ErrMalformed, id.Line()}, {5, false, nil, 5}, {6, true, nil, 6}, {6, true, nil, 6}, {7, true, ErrConflict, 6}} {
		command := InheritStore(step.line, step.isFinal)
		_, err := command.Result(m.Apply(command.Bytes()))
		if store, own := m.Lines(); !errors.Is(err, step.err) || store != step.want || own != id.Line() {
			t.Fatalf("%+v: store %v, own line %v, error %v", step, store, own, err)
		}
	}

	var saved bytes.Buffer
	snapshot, _ := m.Snapshot()
	_, err := snapshot.WriteTo(&saved)
	restored := New()
	if err := errors.Join(err, restored.Restore(&saved)); err != nil {
		t.Fatal(err)
	}
	restored.Supersede(ClusterID(id.Next()))
	if store, _ := restored.Lines(); store != 6 {
		t.Errorf("the store is %v after a snapshot and a recovery", store)
	}
	// Release 0.7.0 knows the format 7, and would take the heir for a store of its own.
	if needed, _ := restored.Format(); needed != 8 || m.FormatOf(InheritStore(5, false).Bytes()) != 8 {
		t.Errorf("an heir needs the format %d", needed)
	}
}
