package state

import (
	"fmt"
	"maps"
	"slices"

	"weed/internal/blob"
	"weed/internal/erasure"
)

// Mode is the kind of a Policy.
type Mode uint8

// The modes. A volume inherits from its collection, and a collection from the leader's configuration.
const (
	Inherit Mode = iota
	Off          // no more volumes are encoded; coded volumes stay coded
	Copies       // coded volumes go back to copies
	Auto         // the masters choose the scheme
	Named        // the policy names the scheme
)

var modeNames = []string{Inherit: "inherit", Off: "off", Copies: "copies", Auto: "auto"}

// MaxPolicies bounds the collections that have a policy of their own.
const MaxPolicies = 1 << 14

// Policy says whether and how volumes are erasure-coded.
type Policy struct {
	Mode   Mode
	Scheme Scheme // zero unless Mode is Named
}

// ParsePolicy reads what Policy.String returns. The error is that of a malformed scheme.
func ParsePolicy(text string) (Policy, error) {
	if i := slices.Index(modeNames, text); i >= 0 {
		return Policy{Mode: Mode(i)}, nil
	}
	scheme, err := erasure.ParseScheme(text)
	return Policy{Named, scheme}, err
}

// String returns inherit, off, copies, auto, or a scheme such as 4+2.
func (p Policy) String() string {
	if int(p.Mode) < len(modeNames) {
		return modeNames[p.Mode]
	}
	return p.Scheme.String()
}

// Encodes reports whether the policy asks for volumes to be encoded.
func (p Policy) Encodes() bool { return p.Mode == Auto || p.Mode == Named }

// SetPolicy gives a collection a policy. The collection need not have volumes. Result: the policy; ErrExhausted.
func SetPolicy(collection string, p Policy) Command[Policy] {
	return Command[Policy]{appendPolicy(appendText(head(kindSetPolicy, 64), collection), p)}
}

// Policies returns the policies of the collections that do not inherit. The caller may not change them.
func (v *View) Policies() map[string]Policy { return v.records.policies }

func appendScheme(b []byte, s Scheme) []byte { return append(b, byte(s.Data), byte(s.Parity)) }

func appendPolicy(b []byte, p Policy) []byte { return appendScheme(append(b, byte(p.Mode)), p.Scheme) }

// scheme reads a scheme that is possible, or zero.
func (f *fields) scheme() Scheme {
	s := Scheme{Data: int(f.u8()), Parity: int(f.u8())}
	if s != (Scheme{}) && s.Check() != nil {
		f.fail("scheme %s", s)
	}
	return s
}

func (f *fields) policy() Policy {
	p := Policy{Mode(f.u8()), f.scheme()}
	if p.Mode > Named || (p.Mode == Named) == (p.Scheme == Scheme{}) {
		f.fail("mode %d with scheme %s", p.Mode, p.Scheme)
	}
	return p
}

type setPolicy struct {
	collection string
	policy     Policy
}

func (f *fields) setPolicy() setPolicy {
	op := setPolicy{f.text(), f.policy()}
	if err := blob.CheckCollection(op.collection); err != nil {
		f.fail("%v", err)
	}
	return op
}

func (op setPolicy) apply(m *Machine) any {
	old, known := m.live.policies[op.collection]
	if old == op.policy {
		return old
	}
	if !known && len(m.live.policies) >= MaxPolicies {
		return fmt.Errorf("%w: %d collections have a policy", ErrExhausted, MaxPolicies)
	}
	next := map[string]Policy{}
	maps.Copy(next, m.live.policies)
	if next[op.collection] = op.policy; op.policy.Mode == Inherit {
		delete(next, op.collection)
	}
	m.live.policies, m.touched = next, true
	return op.policy
}

func (w *snapshotWriter) policies(r *records) {
	for _, name := range slices.Sorted(maps.Keys(r.policies)) {
		w.record(appendPolicy(appendText(w.block(sectionPolicies), name), r.policies[name]))
	}
}

func (r *restoration) policy(f *fields) {
	op := f.setPolicy()
	if n := len(r.live.policies); n > 0 && op.collection <= r.lastPolicy || n >= MaxPolicies || op.policy.Mode == Inherit {
		f.fail("policy of collection %q is out of order, needless, or one too many", op.collection)
	}
	if r.live.policies == nil {
		r.live.policies = map[string]Policy{}
	}
	r.live.policies[op.collection], r.lastPolicy = op.policy, op.collection
}
