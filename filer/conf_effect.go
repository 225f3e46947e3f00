package filer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/filer/store"
	"weed/internal/blob"
)

// errNoEffect says that a rule would not do what it says.
var errNoEffect = errors.New("no effect")

// checkEffect refuses new settings that would have no effect. Stored ones pass, so that the other rules can still be changed.
func (f *Filer) checkEffect(ctx context.Context, old, wanted *rules) error {
	for _, one := range wanted.Rules {
		if slices.Contains(old.Rules, one) {
			continue
		}
		if stored := old.of(store.Path(one.Prefix)); stored.Prefix == one.Prefix && stored.TTL == one.TTL {
			one.TTL = ""
		}
		if err := f.effectOf(ctx, one); err != nil {
			return err
		}
	}
	return nil
}

// idleRules returns a warning for each stored rule that has no effect.
func (f *Filer) idleRules(ctx context.Context, stored *rules) (warnings []string) {
	for _, one := range stored.Rules {
		if err := f.effectOf(ctx, one); errors.Is(err, errNoEffect) {
			warnings = append(warnings, err.Error())
		}
	}
	return warnings
}

// effectOf returns errNoEffect if a setting of a rule would be ignored.
func (f *Filer) effectOf(ctx context.Context, one rule) error {
	inBuckets, err := f.isForObjects(ctx, one.Prefix)
	if err != nil {
		return err
	}
	// The prefix may end in the middle of a name, so it is tested as the beginning of a longer one.
	paths := one.Prefix
	if bucket := store.BucketPlace(store.Path(one.Prefix)); inBuckets && bucket != "" {
		paths = string(bucketsDir) + "/" + bucket // keys may hold what paths may not
	}
	path, _, err := parsePath(paths + "x")
	if err != nil {
		path, _, err = parsePath(paths) // its last name may have the full length
	}
	switch ttl, _ := blob.ParseTTL(one.TTL); {
	case err != nil:
		return fmt.Errorf("the rule for %.100q has %w: no path begins so (%v)", one.Prefix, errNoEffect, err)
	case isReserved(path):
		return fmt.Errorf("the rule for %.100q has %w: the path is the filer's own", one.Prefix, errNoEffect)
	case inBuckets && !ttl.IsZero():
		return fmt.Errorf("the ttl for %.100q has %w: S3 objects do not expire. Leave the ttl out, or use a directory outside %s/",
			one.Prefix, errNoEffect, bucketsDir)
	}
	return nil
}

// isForObjects reports whether a prefix selects S3 buckets, existing or future ones, and not an ordinary directory.
func (f *Filer) isForObjects(ctx context.Context, prefix string) (bool, error) {
	buckets, err := f.store.Buckets()
	if err != nil || prefix != string(bucketsDir) && !strings.HasPrefix(prefix, string(bucketsDir)+"/") {
		return false, nil //nolint:nilerr // this store keeps no buckets
	}
	name := store.BucketPlace(store.Path(prefix))
	if checkName(name) != nil {
		return true, nil
	}
	if _, err := buckets.Bucket(ctx, name); !errors.Is(err, store.ErrNoBucket) {
		return true, err
	}
	// No bucket can be created where the tree has a directory.
	_, err = f.store.Find(ctx, join(bucketsDir, name))
	if isNotFound(err) {
		return true, nil
	}
	return false, err
}

// surprises returns warnings about changes of the rules that do more or less than they seem to.
func (f *Filer) surprises(old, now *rules) (warnings []string) {
	_, noBuckets := f.store.Buckets()
	for _, one := range now.Rules {
		// A rule inherits nothing: it hides the wider rule, and replaces the earlier rule of its prefix.
		before := old.of(store.Path(one.Prefix))
		wider := now.widerThan(one)
		switch {
		case f.hasFewerCopies(one, wider) && (before != one || old.widerThan(one) != wider):
			warnings = append(warnings, f.fewerCopies(one, wider, "the rule for "+wider.Prefix+" has"))
		case before.Prefix == one.Prefix && f.hasFewerCopies(one, before):
			warnings = append(warnings, f.fewerCopies(one, before, "the rule had"))
		}
		if before == one {
			continue
		}
		if ttl, _ := blob.ParseTTL(one.TTL); !ttl.IsZero() && noBuckets == nil && now.of(bucketsDir) == one {
			warnings = append(warnings, fmt.Sprintf("the ttl for %s is for files only: S3 objects below %s/ do not expire", one.Prefix, bucketsDir))
		}
		if strings.ContainsAny(one.Prefix, "*?") {
			warnings = append(warnings, fmt.Sprintf("the prefix %s is no pattern: * and ? stand for themselves", one.Prefix))
		}
	}
	return warnings
}

// widerThan returns the rule that would count if this one did not exist, the zero rule if there is none.
func (r *rules) widerThan(one rule) rule { return r.of(store.Path(one.Prefix[:len(one.Prefix)-1])) }

// replicationOf returns the replication of a rule's files, "" if only the masters know it.
func (f *Filer) replicationOf(one rule) string {
	return cmp.Or(one.Replication, f.cfg.Replication, f.cfg.MastersReplication)
}

// hasFewerCopies takes an unknown default of the masters for one copy.
func (f *Filer) hasFewerCopies(one, other rule) bool {
	mine, _ := blob.ParsePlacement(f.replicationOf(one)) // both were checked when they were set
	theirs, _ := blob.ParsePlacement(f.replicationOf(other))
	return mine.Copies() < theirs.Copies()
}

func (f *Filer) fewerCopies(one, other rule, source string) string {
	if other.Prefix == "" {
		source = "the default is"
	}
	gets := "fewer copies: replication " + f.replicationOf(one)
	if f.replicationOf(one) == "" {
		gets = "the masters' default replication, which may be fewer copies"
	}
	return fmt.Sprintf("new files below %s get %s, while %s %s. Rules inherit nothing: give this rule -replication=%[4]s to keep the copies",
		one.Prefix, gets, source, f.replicationOf(other))
}
