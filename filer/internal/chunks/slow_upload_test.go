package chunks

import (
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"weed/filer/internal/fakecluster"
)

type readerFunc func() error

func (f readerFunc) Read([]byte) (int, error) { return 0, f() }

func TestPausedUploadsHoldLittle(t *testing.T) {
	for name, c := range map[string]struct {
		clients, sent int
		whole         bool // the pages suffice, so a pause does not cut the content
	}{"new": {60, 70 * kib, true}, "quick at first": {12, 400 * kib, true}, "more than the pages": {100, 400 * kib, false}} {
		t.Run(name, func(t *testing.T) {
			s, _ := newStriped(t, 32*mib)
			content := fakecluster.RandomText(2 * mib)
			pause, resume := context.WithCancel(t.Context())
			var paused atomic.Int64
			var all sync.WaitGroup
			defer all.Wait()
			defer resume()
			for i := range c.clients {
				end := io.EOF
				if i > 3 {
					end = io.ErrUnexpectedEOF
				}
				wait := readerFunc(func() error { paused.Add(1); <-pause.Done(); return end })
				body := io.MultiReader(strings.NewReader(content[:c.sent]), wait, strings.NewReader(content[c.sent:]))
				all.Go(func() {
					in, err := s.Write(t.Context(), body, 2*mib, Placement{Bucket: true, Stripes: true}, 512*kib, "")
					if i > 3 && errors.Is(err, ErrSource) {
						return
					}
					err = errors.Join(err, readBack(t, s, in, content, 0, 2*mib))
					if err != nil || in.MD5 != md5.Sum([]byte(content)) || c.whole && slices.Min(items(in.Chunks)) < 0 {
						t.Errorf("stored as %v: %v", items(in.Chunks), err)
					}
				})
			}
			fakecluster.WaitFor(t, "the paused uploads hold little", func() error {
				if paused.Load() < int64(c.clients) || s.cfg.Buffers.InUse() > 20*mib || s.stripes.uploads.Load() > 0 || s.pages.Crowded(mib) {
					return fmt.Errorf("%d hold %d bytes, and %d shorten the stripes", paused.Load(), s.cfg.Buffers.InUse(), s.stripes.uploads.Load())
				}
				return nil
			})
			if got := items(writeStriped(t, s, content, 2*mib).Chunks); !slices.Equal(got, []int{2 * mib}) {
				t.Errorf("a quick upload is stored as %v", got)
			}
			resume()
			all.Wait()
			wantNoMemoryInUse(t, s)
		})
	}
}
