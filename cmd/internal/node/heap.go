package node

import (
	"os"
	"runtime"
)

// heapRoomBytes is how much garbage may gather between two collections, at least.
const heapRoomBytes = 32 << 20

// holdHeapRoom makes garbage collections rarer until release is called. Go collects whenever the heap has doubled. A gateway's heap
// is small, so under load that happens often, and costs a tenth of a small PUT. A higher GOGC would also multiply the
// large heap of a volume server in the same process. This slice counts as heap, and is never touched.
func holdHeapRoom() (release func()) {
	var room []byte
	if os.Getenv("GOGC") == "" && os.Getenv("GOMEMLIMIT") == "" { // else the operator has chosen
		room = make([]byte, heapRoomBytes)
	}
	return func() { runtime.KeepAlive(room) }
}
