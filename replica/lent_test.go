package replica

import (
	"bytes"
	"testing"

	"weed/storage"
)

// The batch in flight is lent as the log has it. However it ends, its caller is not answered while a link still has its memory.
func TestLentBatch(t *testing.T) {
	for name, end := range map[string]func(l *puppetLog, from int64){
		"committed": func(l *puppetLog, _ int64) { l.Commit(l.Length()) },
		"expired":   func(l *puppetLog, _ int64) { l.Expire(0) },
		"truncated": func(l *puppetLog, from int64) {
			if err := l.Cut(from); err != nil {
				t.Error(err)
			}
			l.Expire(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, _, p := newFollower(t, storage.Config{})
			from, answered := p.v.LogLength(), make(chan struct{})
			go func() {
				defer close(answered)
				_ = p.v.Put(&storage.Needle{Key: 1, Cookie: cookie, Data: payload(1, 300<<10)})
			}()
			p.awaitAppend(t, from)
			var log []byte
			p.do(func(l *puppetLog) { log = make([]byte, l.Length()-from) })
			if _, err := p.v.ReadLogOf(from, log, nil); err != nil {
				t.Fatal(err)
			}
			size := int64(len(log))
			for _, c := range []struct {
				at, size int64
				lent     bool
			}{{0, size, true}, {0, 3, true}, {19, 2, true}, {20, 1000, true}, {1000, size - 1000, true}, {-1, 10, false}, {1, size, false}} {
				pieces, giveBack := p.v.LendLog(from+c.at, c.size, nil)
				if (giveBack != nil) != c.lent || c.lent && !bytes.Equal(bytes.Join(pieces, nil), log[c.at:c.at+c.size]) {
					t.Errorf("%+v: lent %v, in %d pieces", c, giveBack != nil, len(pieces))
				}
				if giveBack != nil {
					giveBack()
				}
			}

			_, giveBack := p.v.LendLog(from, size, nil)
			p.v.Post(func() { end(p.log, from) })
			(&cluster{t: t}).eventually("the turn waits for the loan", func() bool {
				free := p.v.lent.mu.TryRLock()
				if free {
					p.v.lent.mu.RUnlock()
				}
				return !free
			})
			select {
			case <-answered:
				t.Error("the put was answered while its memory was lent")
			default:
			}
			giveBack()
			<-answered
			if _, giveBack := p.v.LendLog(from, size, nil); giveBack != nil {
				giveBack()
				t.Error("the memory of a put that was answered is lent")
			}
		})
	}
}
