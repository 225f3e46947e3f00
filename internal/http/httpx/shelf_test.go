package httpx

import "testing"

func TestShelfFollowsTheSizesOfBodies(t *testing.T) {
	s := &shelf{most: 1 << 20}
	for i, c := range []struct{ size, reused int }{{1 << 20, 0}, {1 << 19, 0}, {1 << 19, 1 << 19}, {1 << 21, 0}, {1 << 19, 1 << 19}} {
		m, err := s.take(c.size)
		if err != nil || m.resident != c.reused {
			t.Fatalf("body %d reuses %d bytes, want %d: %v", i, m.resident, c.reused, err)
		}
		m.resident = c.size
		if s.put(m); s.resident > s.most {
			t.Fatalf("the shelf has %d bytes", s.resident)
		}
	}
}
