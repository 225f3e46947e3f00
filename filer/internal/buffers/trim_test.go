package buffers

import "testing"

func TestIdlePoolGivesItsMemoryBack(t *testing.T) {
	p := New(1000)
	p.Put(p.Try(600))
	held := p.Try(10)
	if busy, idle := p.Trim(), p.Trim(); busy != 0 || idle != 600 {
		t.Errorf("%d bytes are freed after a busy minute, and %d after an idle one", busy, idle)
	}
	p.Put(held)
	if freed := p.Trim() + p.Trim(); freed != 10 || p.Try(1000) == nil {
		t.Errorf("%d bytes are freed in the end", freed)
	}
}
