package backup

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"weed/client"
	"weed/internal/blob"
	"weed/internal/ops/backup/repo"
)

func (m *simulatedMasters) AdoptVolume(_ context.Context, id uint32, _ string) (client.Copying, error) {
	if v := m.volumes[id]; v.orphan != nil {
		v.copies, v.orphan = v.orphan, nil
	}
	return client.Copying{}, nil
}

func (m *simulatedMasters) probe(_ context.Context, saved *repo.Volume, _ string) (condition, error) {
	switch v := m.volumes[saved.ID]; {
	case v.orphan != nil, v.unready:
		return unready, nil
	case len(v.copies) == 0:
		return lost, nil
	}
	return readable, nil
}

func (m *simulatedMasters) discard(context.Context, *repo.Volume) (bool, error) { return true, nil }

func (m *simulatedMasters) recorded(_ context.Context, saved *repo.Volume) (p blob.Placement, ok bool, _ error) {
	if v := m.volumes[saved.ID]; v != nil && v.adopted {
		return blob.PlacementFromByte(byte(v.wanted - 1)), true, nil
	}
	return p, false, nil
}

func (m *simulatedMasters) kill(disk int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.dead, m.free[disk] = map[int]bool{disk: true}, 0
	for _, v := range m.volumes {
		v.copies = slices.DeleteFunc(v.copies, func(at int) bool { return at == disk })
	}
}

func TestRestoreOutlivesADisk(t *testing.T) {
	for name, fail := range map[string]func(ctx context.Context, m *simulatedMasters, to int) error{
		"with a volume in flight": func(_ context.Context, m *simulatedMasters, _ int) error {
			m.kill(m.volumes[9].copies[0])
			return nil
		},
		"with a volume that the masters do not know": func(_ context.Context, m *simulatedMasters, _ int) error {
			m.volumes[9].adopted = false
			m.kill(m.volumes[9].copies[0])
			return nil
		},
		"with a volume that has settled": func(_ context.Context, m *simulatedMasters, _ int) error {
			m.volumes[1].copies, m.volumes[1].coded = nil, false
			return nil
		},
		"before a repetition": func(_ context.Context, m *simulatedMasters, _ int) error {
			m.kill(m.volumes[9].copies[0])
			return errInterrupted
		},
		"that hangs in a transfer": func(ctx context.Context, m *simulatedMasters, to int) error {
			m.kill(to)
			<-ctx.Done()
			return ctx.Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newSimulatedMasters(6, 2, 12)
			m.beforeSend = func(ctx context.Context, id uint32, to int) error {
				if id < 10 {
					return nil
				}
				m.beforeSend = nil
				return fail(ctx, m, to)
			}
			err := m.restore(t.Context())
			if err == errInterrupted {
				err = m.restore(t.Context())
			}
			if err != nil || len(m.volumes) != 12 || !strings.Contains(strings.Join(m.warned, ""), "sent again") {
				t.Errorf("a disk %s: %d volumes, %v, and the warnings %q", name, len(m.volumes), err, m.warned)
			}
			for id, v := range m.volumes {
				if len(v.copies) == 0 {
					t.Errorf("a disk %s: volume %d is lost", name, id)
				}
			}
		})
	}
}

func TestRestoreFailsUnlessAllCanBeRead(t *testing.T) {
	for want, failure := range map[string]error{"volume 1 can't be read": nil, "has failed 5 times": serverError{errInterrupted}} {
		synctest.Test(t, func(t *testing.T) {
			m := newSimulatedMasters(5, 2, 2)
			m.beforeSend = func(_ context.Context, id uint32, _ int) error {
				if id == 2 {
					m.volumes[1].unready = true
				}
				return failure
			}
			if err := m.restore(t.Context()); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%v, want %q", err, want)
			}
		})
	}
}
