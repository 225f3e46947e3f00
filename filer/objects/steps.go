package objects

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"weed/filer/codec"
	"weed/filer/store"
	"weed/internal/wire"
)

// The steps for one key end after so many steps, or so many bytes without contents. The key then needs another round.
const maxSteps, maxStepBytes = 1000, 2 << 20

// StepKind is what a Step does.
type StepKind byte

// The kinds.
const (
	StepPut      StepKind = iota + 1 // writes a version with its content
	StepDescribe                     // gives a version other tags, headers, locks or ACLs
	StepRemove                       // removes the version of a generation
)

// Step is a change of one version at a mirror.
type Step struct {
	Kind       StepKind
	Generation uint64
	Head, Body []byte // as the home stores them, but without stripes
	Parts      []wire.RestorePart
	OwnKey     []byte // of an encrypted version, in the clear
	Bytes      int64  // of the content that follows the step. A content that is stored in the row does not follow

	source *Object
}

// Weight is about the memory of a step.
func (s *Step) Weight() int {
	n := 64 + len(s.Head) + len(s.Body)
	for i := range s.Parts {
		n += len(s.Parts[i].Head)
	}
	return n
}

// Plan is what makes a key at the mirror equal to the key at the home.
type Plan struct {
	Key   string
	Steps []Step
	Whole bool // no further steps are needed
}

// Plan compares a key with the entries of its mirror. After an error, the plan has the steps for the other versions.
//
// New versions come first and the newest first, and the oldest removal first. So readers of the mirror see no old version as the latest.
func (l Link) Plan(ctx context.Context, key string, mirror []Entry, deep bool) (p Plan, failure error) {
	theirs := make(map[uint64]Entry, len(mirror))
	for _, e := range mirror {
		theirs[e.Generation] = e
	}
	p.Key = key
	weight := 0
	for v, err := range l.b.Versions().scan(ctx, l.bucket, allVersions(key, true), false) {
		if err != nil || len(p.Steps) == maxSteps || weight >= maxStepBytes {
			return p, cmp.Or(err, failure)
		}
		own, err := l.entryOf(ctx, &v.Object, deep)
		there := theirs[own.Generation]
		if delete(theirs, own.Generation); err == nil && own == there {
			continue
		}
		step := Step{Kind: StepDescribe, Generation: own.Generation}
		if step.Head, _ = v.portable().encode(); err == nil && own.Identity != there.Identity {
			err = l.pack(ctx, &step, &v.Object)
		}
		if err != nil {
			failure = fmt.Errorf("version %s: %w", v.Version(), err)
			continue
		}
		p.Steps, weight = append(p.Steps, step), weight+step.Weight()
	}
	if failure != nil { // the mirror keeps what it has while it can't get what replaces that
		return p, failure
	}
	for _, generation := range slices.Sorted(maps.Keys(theirs)) {
		if len(p.Steps) == maxSteps {
			return p, nil
		}
		p.Steps = append(p.Steps, Step{Kind: StepRemove, Generation: generation})
	}
	p.Whole = true
	return p, nil
}

// pack makes a step a StepPut.
func (l Link) pack(ctx context.Context, s *Step, o *Object) error {
	s.Kind, s.source = StepPut, o
	if _, s.Body = o.portable().encode(); o.content.bytes() == "" {
		s.Bytes = o.StoredSize()
	}
	if o.veil != nil {
		opened := *o
		if err := cmp.Or(l.b.crypter.reveal(ctx, &opened, time.Now()), opened.veil.failure); err != nil {
			return err
		}
		s.OwnKey = opened.veil.key.Export()
	}
	return l.b.Versions().eachPart(ctx, l.bucket, o, func(part *store.Row, _ []codec.Chunk) error {
		head := part.Head
		if o.content.striped {
			p, err := objectOf(part)
			if err != nil {
				return err
			}
			head, _ = p.portable().encode()
		}
		s.Parts = append(s.Parts, wire.RestorePart{Number: PartNumber(part.ID), Head: head})
		return nil
	})
}

// Content opens the Bytes of a step that Plan has returned. They stay encrypted. Errors: ErrGone.
func (l Link) Content(ctx context.Context, s *Step) (io.ReadCloser, error) {
	return l.b.Versions().Stored(ctx, l.bucket, s.source)
}
