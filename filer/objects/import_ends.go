package objects

import (
	"context"

	"weed/internal/task/retry"
)

// The end of an import is noted in a setting, which outlasts the bucket. Otherwise the next run would bring a deleted bucket back.

type importEnd string

const (
	importFinished  importEnd = "finished"
	importAbandoned importEnd = "abandoned" // such a bucket may be deleted and imported again
)

// ofUsers stands for the users of a source where a bucket is expected.
const ofUsers = ""

func (i importer) endSetting(bucket string) string { return "imported/" + i.source + "/" + bucket }

func (i importer) endOf(ctx context.Context, bucket string) (importEnd, error) {
	s := i.b.catalog.gate.store
	if s == nil { // no import can begin here
		return "", nil
	}
	value, _, err := s.Setting(ctx, i.endSetting(bucket))
	return importEnd(value), err
}

func (i importer) hasFinished(ctx context.Context, bucket string) (bool, error) {
	end, err := i.endOf(ctx, bucket)
	return end == importFinished, err
}

func (i importer) noteEnd(ctx context.Context, bucket string, end importEnd) error {
	if err := i.b.catalog.gate.check(ctx); err != nil {
		return err
	}
	s := i.b.catalog.gate.store
	return retry.While(isConflict, func() error {
		_, version, err := s.Setting(ctx, i.endSetting(bucket))
		if err == nil {
			_, err = s.SetSetting(ctx, i.endSetting(bucket), version, []byte(end))
		}
		return err
	})
}

// rememberImport precedes the deletion of a bucket. Releases up to 0.7.0 have noted the end of an import only in the bucket itself.
func rememberImport(ctx context.Context, b *Buckets, in *Bucket) error {
	if in.ImportedFrom == "" || b.catalog.gate.store == nil {
		return nil
	}
	i := importer{b, in.ImportedFrom}
	if end, err := i.endOf(ctx, in.Name); err != nil || end != "" {
		return err
	}
	return i.noteEnd(ctx, in.Name, importFinished)
}
