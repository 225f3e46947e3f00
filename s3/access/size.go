package access

import "unsafe"

// textBytes is the memory of a string's content. Go rounds an allocation up by at most a quarter, or to 16 bytes.
func textBytes(text string) int { return len(text) + len(text)/4 + 16 }

func sliceBytes[T any](list []T) int {
	var element T
	return cap(list) * int(unsafe.Sizeof(element))
}

// Bytes returns about how much memory a policy holds, and rather more than less. A cache of policies counts it.
func (p *Policy) Bytes() int {
	n := p.ownBytes()
	if p == nil {
		return n
	}
	for i := range p.statements {
		s := &p.statements[i]
		n += len(s.actions) + textBytes(s.sid) + templateBytes(s.resources) + sliceBytes(s.conditions)
		for _, names := range [][]string{s.principals.users, s.principals.accounts} {
			n += sliceBytes(names)
			for _, name := range names {
				n += textBytes(userARN + name)
			}
		}
		for j := range s.conditions {
			n += textBytes(s.conditions[j].key) + templateBytes(s.conditions[j].values)
		}
	}
	return n
}

// ownBytes leaves out what the statements point to.
func (p *Policy) ownBytes() int {
	if p == nil {
		return 0
	}
	return int(unsafe.Sizeof(*p)) + sliceBytes(p.statements)
}

func templateBytes(list []template) int {
	n := sliceBytes(list)
	for i := range list {
		n += textBytes(list[i].source) + sliceBytes(list[i].variables)
		for _, v := range list[i].variables {
			n += textBytes(v.key) + 32 // for its default
		}
	}
	return n
}

// BytesBeyond returns about how much memory an identity holds beyond the policies that it was made of, and beyond what it shares with
// a parent. The parent may be nil.
func (i *Identity) BytesBeyond(parent *Identity) int {
	n := int(unsafe.Sizeof(*i)) + i.limit.ownBytes()
	if parent == nil {
		n += textBytes(i.Name) + textBytes(i.Account) + sliceBytes(i.grants) + i.policy.ownBytes()
		for _, g := range i.grants {
			n += textBytes(g.dir)
		}
	}
	return n
}
