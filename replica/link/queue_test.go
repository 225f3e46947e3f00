package link

import (
	"fmt"
	"testing"

	"weed/replication"
)

// Behind the appends of many volumes, a lease would end before its renewal arrives.
func TestOnlyFramesOfTheSameVolumeWaitForAppends(t *testing.T) {
	var q queue
	wantTurn := func(want string, more ...Frame) {
		t.Helper()
		q.push(more)
		var got []string
		for _, f := range q.take(nil) {
			switch {
			case f.Lease != nil:
				got = append(got, "lease")
			case f.Message.Kind == replication.MsgAck:
				got = append(got, fmt.Sprint("ack", f.Volume))
			default:
				got = append(got, fmt.Sprint("append", f.Volume))
			}
		}
		if fmt.Sprint(got) != want {
			t.Fatalf("the turn has %v, want %s", got, want)
		}
	}
	lease := Frame{Lease: &replication.LeaseMessage{}}
	wantTurn("[lease ack4 append1]", appendOf(1, 8, 1<<20), appendOf(2, 8, 100), appendOf(3, 8, 1<<20), ackOf(3, 1), lease, ackOf(4, 1))
	wantTurn("[ack1 lease append2 append3]", ackOf(1, 1), lease)
	wantTurn("[ack2 ack3 ack3]", ackOf(3, 2), ackOf(2, 1))
	if q.len() != 0 || len(q.held) != 0 {
		t.Errorf("the queue keeps %+v", q)
	}
}
