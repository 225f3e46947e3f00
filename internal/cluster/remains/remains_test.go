package remains

import "testing"

func TestJudge(t *testing.T) {
	t.Parallel()
	copyOf := func(server string, epoch uint64, members ...string) Copy {
		c := Copy{Server: server, Epoch: epoch, Members: members, Replicated: server == "frozen"}
		if len(members) > 0 {
			c.Primary = members[0]
		}
		return c
	}
	awaited, givenUp, nobody := Missing{Awaited: true}, Missing{GivenUp: true}, Missing{}
	for name, row := range map[string]struct {
		copies  []Copy
		missing Missing
		want    Verdict
		epoch   uint64
	}{
		"all members are here":                    {[]Copy{copyOf("a", 3, "a", "b"), copyOf("b", 3, "a", "b")}, awaited, Resume, 3},
		"one has not heard of the epoch":          {[]Copy{copyOf("a", 2, "a", "c"), copyOf("b", 3, "b", "a")}, awaited, Resume, 3},
		"the last one":                            {[]Copy{copyOf("a", 1, "a", "b"), copyOf("b", 3, "b")}, awaited, Resume, 3},
		"the last replica may have a successor":   {[]Copy{copyOf("frozen", 3, "frozen")}, awaited, Wait, 3},
		"or may have replaced its successor":      {[]Copy{copyOf("frozen", 3, "frozen"), copyOf("b", 4, "frozen", "b")}, awaited, Wait, 4},
		"a member is missing":                     {[]Copy{copyOf("a", 3, "a", "b")}, awaited, Wait, 3},
		"a member has no copy, all have reported": {[]Copy{copyOf("a", 3, "a", "b")}, nobody, Resume, 3},
		"a member was given up":                   {[]Copy{copyOf("a", 3, "a", "b")}, givenUp, Begin, 3},
		"no member has a copy":                    {[]Copy{copyOf("c", 3, "a", "b")}, nobody, Begin, 3},
		"two of one epoch":                        {[]Copy{copyOf("a", 3, "a"), copyOf("b", 3, "b")}, nobody, Begin, 3},
		"no copy knows an epoch":                  {[]Copy{copyOf("a", 0), copyOf("b", 0)}, nobody, Begin, 0},
		"nor is sure that there is none":          {[]Copy{copyOf("a", 0)}, awaited, Wait, 0},
	} {
		if got, newest := Judge(row.copies, row.missing); got != row.want || newest.Epoch != row.epoch {
			t.Errorf("%s: %v of epoch %d, want %v of %d", name, got, newest.Epoch, row.want, row.epoch)
		}
	}
}

func TestAbove(t *testing.T) {
	t.Parallel()
	begun := Above(7, 0)
	if begun != 1<<32+8 || Above(7, 1<<63+3) != 4<<32+8 || Above(begun, 0) != 2<<32+9 {
		t.Error(begun)
	}
	for epoch, later := range map[uint64]bool{7: false, 8: false, 20: true, begun: false, begun + 1: true, 2<<32 + 1: true} {
		if Later(epoch, begun) != later {
			t.Errorf("epoch %d is not right against %d", epoch, begun)
		}
	}
	if Later(3, 4) || !Later(4, 3) {
		t.Error("epochs of one line are not in order")
	}
}
