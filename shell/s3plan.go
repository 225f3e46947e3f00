package shell

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"weed/internal/ops/gateway"
)

const timeWithMillis = "2006-01-02T15:04:05.000Z07:00"

// parseMoment reads a time, or a distance from now. The distance lies in the past with sign -1, and in the future with 1.
func parseMoment(flag, text string, sign int) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02T15:04:05", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t, nil
		}
	}
	distance, err := time.ParseDuration(text)
	if days, failure := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); strings.HasSuffix(text, "d") && failure == nil {
		distance, err = time.Duration(days)*24*time.Hour, nil
	}
	if err != nil || distance < 0 {
		return time.Time{}, usageErrorf("-%s: %q is not a time: give one like 2026-03-01T14:30:00Z, or a distance like 90m or 3d", flag, text)
	}
	return time.Now().Add(time.Duration(sign) * distance), nil
}

// s3Planned is what a rewind or a lifecycle rule does with a key.
type s3Planned struct {
	Action string `json:"action"`
	Key    string `json:"key"`
	ID     string `json:"id,omitempty"`
	Rule   string `json:"rule,omitempty"`
	Size   uint64 `json:"sizeBytes"`
}

// s3PlanSum sums up the steps of a plan.
type s3PlanSum struct {
	Began   time.Time      `json:"began"`
	Entries int            `json:"entries"`
	Bytes   uint64         `json:"sizeBytes"`
	Actions map[string]int `json:"actions"`
}

// followPlan sends the steps of a plan, and prints their entries. After an error the sum covers the finished steps.
func (b *inBucket) followPlan(e *Env, send func(marker string) (gateway.Plan, error)) (s3PlanSum, error) {
	sum := s3PlanSum{Actions: map[string]int{}}
	for marker, more := "", true; more; more = marker != "" {
		step, err := send(marker)
		if err != nil {
			return sum, err
		}
		if sum.Began.IsZero() {
			sum.Began = step.Began
		}
		for _, entry := range step.Entries {
			p := s3Planned{Action: entry.Action, Key: entry.Key, ID: entry.ID, Rule: entry.Rule, Size: entry.Size}
			sum.Entries, sum.Bytes = sum.Entries+1, sum.Bytes+p.Size
			sum.Actions[p.Action]++
			if err := b.print(e, p, p.write); err != nil {
				return sum, err
			}
		}
		if step.Omitted > 0 {
			fmt.Fprintf(e.Err, "%d more entries of that key are only counted.\n", step.Omitted)
		}
		sum.Entries, sum.Bytes, marker = sum.Entries+int(step.Omitted), sum.Bytes+step.OmittedBytes, step.Next
	}
	return sum, nil
}

func (p s3Planned) write(w io.Writer) {
	var details []string
	if p.ID != "" {
		details = append(details, p.ID, size(p.Size))
	}
	if p.Rule != "" {
		details = append(details, "rule "+forTerminal(p.Rule))
	}
	if fmt.Fprintf(w, "%-10s  %s", p.Action, forTerminal(p.Key)); len(details) > 0 {
		fmt.Fprintf(w, "  (%s)", strings.Join(details, ", "))
	}
	fmt.Fprintln(w)
}

type s3Rewind struct {
	inBucket
	text   string
	to     time.Time
	dryRun bool
}

func (c *s3Rewind) Flags(f *Flags) {
	c.output.Flags(f)
	f.String(&c.text, "to", "time", "The time, such as 2026-03-01T14:30:00Z, or how long ago it was, such as 90m or 3d. A time without a zone is in UTC.", nil)
	f.Switch(&c.dryRun, "dryRun", "Only list what would change.")
}

func (c *s3Rewind) Check(args []string) (err error) {
	if c.text == "" {
		return usageErrorf("-to is needed: the time to which the bucket goes back")
	}
	if c.to, err = parseMoment("to", c.text, -1); err != nil {
		return err
	}
	return c.checkWithPrefix(args)
}

func (c *s3Rewind) Run(ctx context.Context, e *Env) error {
	s3, err := e.openGateway(ctx)
	if err != nil {
		return err
	}
	to := c.to.UTC().Format(timeWithMillis)
	began := time.Now().Add(-time.Millisecond) // if the first step fails, the gateway's time is not known
	sum, err := c.followPlan(e, func(marker string) (gateway.Plan, error) {
		return s3.Rewind(ctx, c.bucket, c.prefix, c.to.Truncate(time.Millisecond), c.dryRun, marker) // the time that is printed
	})
	undo := fmt.Sprintf("%s -to=%s %s%s", e.advice.Name("s3.bucket.rewind"), cmp.Or(sum.Began, began).UTC().Format(timeWithMillis), c.bucket, quotedArg(c.prefix))
	switch {
	case gateway.HasCode(err, "InvalidBucketState"):
		return fmt.Errorf("%w: %s -enable keeps versions from now on", err, e.advice.Name("s3.bucket.versioning"))
	case err != nil && (c.dryRun || gateway.HasCode(err, "NoSuchBucket") || gateway.HasCode(err, "InvalidArgument")):
		return err
	case err != nil:
		return fmt.Errorf("%w. Some keys may be done. To go on, repeat the command with -to=%s. To undo it: %s", err, to, undo)
	}
	err = c.print(e, sum, func(w io.Writer) {
		restored, deleted := count(sum.Actions["restore"], "object"), count(sum.Actions["delete"], "delete marker")
		if c.dryRun {
			fmt.Fprintf(w, "A rewind to %s would restore %s (%s) and add %s. Nothing has changed.\n", to, restored, size(sum.Bytes), deleted)
			return
		}
		fmt.Fprintf(w, "The rewind to %s has restored %s (%s) and added %s.\n", to, restored, size(sum.Bytes), deleted)
		fmt.Fprintf(w, "To undo it: %s\n", undo)
	})
	if gone, changed := sum.Actions["gone"], sum.Actions["changed"]; err == nil && gone+changed > 0 {
		err = fmt.Errorf("not all keys can go back: %d whose version of that time is gone, %d that clients have changed meanwhile", gone, changed)
	}
	return err
}

// quotedArg returns a further argument of a command, with the space before it.
func quotedArg(text string) string {
	if text == "" {
		return ""
	}
	return " '" + strings.ReplaceAll(text, "'", `'"'"'`) + "'"
}
