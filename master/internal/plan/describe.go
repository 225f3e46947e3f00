package plan

import (
	"slices"

	"weed/client"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/master/state"
)

var conditionNames = [...]string{intact: "intact", unlisted: "unknown", damaged: "damaged", absent: "down", lost: "missing"}

// Describe reports the form and the margin of a volume. wants says that its log or its shards have something to do.
func (f *Facts) Describe() (_ client.ErasureVolume, wants bool) {
	o, record := Decide(f), f.Volume.Coding()
	policy, recorded := f.PolicyOf(f.Volume)
	code := &record.Code
	wants = o.Waits != "" || slices.ContainsFunc(o.Steps, func(s Step) bool { return s.Action.Lane() == OfShards })
	changes := recorded && policy.Mode == state.Named && policy.Scheme != code.Scheme && o.Wait != ForOperator
	one := client.ErasureVolume{VolumeID: uint32(f.ID), Collection: f.Volume.Collection, State: client.ErasureCoded, Policy: policy.String(),
		Wish: record.Wish.String(), Replication: f.Volume.Asked().String(), Waits: o.Waits, Reason: o.Trouble.Reason, Shards: []client.ErasureShard{}}
	current := 0
	for i := range f.Members {
		if m := &f.Members[i]; f.current(m) {
			current++
			one.Size = max(one.Size, m.SizeBytes)
		}
	}
	one.Margin = current - 1
	usesCode := f.all(func(m *Member) bool { return !m.Reported || m.Code == code.ID })
	switch {
	case policy.Mode == state.Copies && record.Sealed:
		one.State = client.ErasureDecoding
	case code.ID != 0 && usesCode && !changes &&
		f.Volume.Copies() > code.Scheme.Parity && !f.Volume.Change.Pending():
	case record.Sealed:
		one.State = client.ErasureEncoding
	default:
		one.State = client.ErasureCopies
	}
	if f.Memory.Draft != nil {
		one.Scheme = f.Memory.Draft.code.Scheme.String()
	}
	if code.ID == 0 {
		return one, wants
	}
	if one.Scheme = code.Scheme.String(); usesCode {
		one.Margin = min(one.Margin, o.Margin)
	}
	for n, holder := range code.Holders {
		at := f.Server(holder)
		s := client.ErasureShard{Number: n, Server: at.Address, State: conditionNames[f.standing(at, code, n)]}
		if holder != "" && at.Presence < place.Unknown && at.Loss != node.Emptied {
			s.State = conditionNames[absent]
		}
		if listed := f.listed(code, n); listed != nil {
			s.Bytes = listed.Bytes
		}
		one.Shards = append(one.Shards, s)
	}
	return one, wants
}
