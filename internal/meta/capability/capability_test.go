package capability_test

import (
	"context"
	"reflect"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"weed/filer/store"
	"weed/internal/meta/capability"
	"weed/internal/meta/forward"
)

// able has every capability.
type able struct{ *forward.Client }

func (able) Register(prometheus.Registerer)          {}
func (able) Risks(context.Context) ([]string, error) { return nil, nil }
func (able) Timeline(context.Context) (int64, error) { return 1, nil }

type (
	embedding struct{ store.Store }
	hidden    = store.Store
	declaring struct {
		hidden
		inner store.Store
	}
	checking struct{ store.Store }
)

func (d *declaring) Unwrap() store.Store     { return d.inner }
func (checking) Check(context.Context) error { return nil }
func (checking) Damage() error               { return nil }

func TestWrappersKeepEveryCapability(t *testing.T) {
	s := able{}
	for _, wrapped := range []store.Store{s, embedding{s}, &embedding{&declaring{s, embedding{s}}}} {
		all := reflect.ValueOf(capability.Of(wrapped))
		for i := range all.NumField() {
			if all.Field(i).Interface() != s {
				t.Errorf("%T has lost %s", wrapped, all.Type().Field(i).Name)
			}
		}
	}
	if can := capability.Of(checking{s}); can.Checker != (checking{s}) || can.Reads != s {
		t.Errorf("a wrapper with a capability of its own: %+v", can)
	}
	if can := capability.Of(&declaring{hidden: s}); can != (capability.Store{}) {
		t.Errorf("a wrapper that hides its store: %+v", can)
	}
}

func TestBucketsHaveEveryCapability(t *testing.T) {
	rows, _ := able{}.Buckets()
	all := reflect.ValueOf(capability.OfBuckets(rows))
	for i := range all.NumField() {
		if all.Field(i).IsNil() {
			t.Errorf("%s is not derived", all.Type().Field(i).Name)
		}
	}
}
