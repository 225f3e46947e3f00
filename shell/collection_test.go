package shell

import (
	"strings"
	"testing"
)

// A new leader knows a volume before the volume's server has reported its contents.
func TestUnreportedVolumeIsNotCalledEmpty(t *testing.T) {
	b := newBench(t, nil)
	b.master.set(func() {
		b.master.script = map[string][]string{"/vol/status": {`{"Volumes":{"DataCenters":{"dc1":{"r1":{"a:1":[
			{"Id":1,"Size":8,"Collection":"pictures","ReplicaPlacement":{},"Members":["a:1"]},
			{"Id":2,"Size":0,"Collection":"pictures","ReplicaPlacement":{},"Members":["a:1"]}]}}}}}`}}
	})
	if err := b.Run(bg, "collection.list; collection.delete -yes pictures"); err != nil {
		t.Fatal(err)
	}
	if got := b.out.take(); !strings.Contains(got, `The figures of "pictures" leave out 1 volume that no server has reported.`) {
		t.Errorf("the list:\n%s", got)
	}
	const want = "This deletes collection pictures for ever: an unknown number of files in 2 volumes. No server has reported 1 of these volumes.\n"
	if got := b.errs.take(); got != want {
		t.Errorf("the warning is %q, want %q", got, want)
	}
}
