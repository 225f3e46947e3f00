// Command ci runs the gate that every change must pass, and the parts of the long run. .ci/run and .ci/long start it in the top folder.
//
// gate.go and parts.go say which tests run where. No test is forgotten: the program refuses to start if a test is in no step,
// and a step fails if one of its tests did not run.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"
)

const samplesVariable = "WEED_SEAWEEDFS_SAMPLES"

const usage = `Usage: .ci/long [PART...]

Without a part, all parts run that have not passed on this commit. SEED=7 repeats the seed of an earlier run.
".ci/long -list" shows the parts and their last results, and ".ci/long -list PART..." shows their tests.
`

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := run(ctx, os.Stdout, gate(), longParts(), os.Args[1:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, out io.Writer, gate *part, parts []*part, args []string) error {
	all := append([]*part{gate}, parts...)
	tests, err := findTests(os.DirFS("."))
	if err != nil {
		return err
	}
	if err := assign(all, tests); err != nil {
		return err
	}
	lists := len(args) > 0 && slices.Contains([]string{"-list", "--list", "-h", "-help", "--help"}, args[0])
	if lists {
		args = args[1:]
	}
	var chosen []*part
	for _, name := range args {
		i := slices.IndexFunc(all, func(p *part) bool { return p.name == name })
		if i < 0 {
			return fmt.Errorf("there is no part %q: \".ci/long -list\" shows the parts", name)
		}
		chosen = append(chosen, all[i])
	}
	switch {
	case lists && len(chosen) > 0:
		printTests(out, chosen)
		return nil
	case lists:
		printParts(out, parts)
		return printResults(out, parts)
	case slices.Equal(chosen, []*part{gate}):
		return runParts(ctx, out, chosen)
	case len(chosen) > 0:
		return errors.Join(runParts(ctx, out, chosen), printResults(out, chosen))
	}
	commit, err := currentCommit()
	if err != nil {
		return err
	}
	chosen = pending(parts, commit)
	fmt.Fprintf(out, "%d of %d parts have passed on %s, and run again only if you name them.\n", len(parts)-len(chosen), len(parts), commit)
	return errors.Join(runParts(ctx, out, chosen), printResults(out, parts))
}

func printParts(out io.Writer, parts []*part) {
	fmt.Fprint(out, usage)
	for _, p := range parts {
		fmt.Fprintf(out, "\n  %-14s %s", p.name, p.about)
	}
	fmt.Fprintln(out)
}

func printTests(out io.Writer, parts []*part) {
	for _, p := range parts {
		for _, s := range p.steps {
			fmt.Fprintf(out, "== %s: %s\n", p.name, s.name)
			for _, t := range s.tests {
				fmt.Fprintln(out, t.file, t.name)
			}
		}
	}
}

func chooseSeed() (string, error) {
	seed := os.Getenv("SEED")
	if seed == "" || seed == "new" {
		return strconv.Itoa(1 + rand.IntN(1<<30)), nil
	}
	if _, err := strconv.ParseUint(seed, 10, 63); err != nil || seed[0] == '0' {
		return "", fmt.Errorf("SEED=%s: give a positive number, or SEED=new", seed)
	}
	return seed, nil
}

func runParts(ctx context.Context, out io.Writer, parts []*part) error {
	seed, err := chooseSeed()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(resultsDir, 0o755); err != nil {
		return err
	}
	var failures []string
	for _, p := range parts {
		switch v, err := runPart(ctx, out, p, seed); {
		case err != nil:
			return err
		case v == interrupted:
			return fmt.Errorf("%s was interrupted", p.name)
		case v == failed:
			failures = append(failures, p.name)
		default:
			fmt.Fprintf(out, "\n== %s: passed\n", p.name)
		}
	}
	if len(failures) > 0 {
		return fmt.Errorf("FAILED: %s", strings.Join(failures, ", "))
	}
	return nil
}

func runPart(ctx context.Context, out io.Writer, p *part, seed string) (v verdict, err error) {
	// This result stays if the program is killed.
	res := result{Verdict: interrupted}
	if res.Commit, err = currentCommit(); err != nil {
		return "", err
	}
	if err := res.save(p); err != nil {
		return "", err
	}
	log, err := os.Create(resultFile(p, ".log"))
	if err != nil {
		return "", err
	}
	r := runner{out: io.MultiWriter(out, log), log: log, seed: seed, hasSamples: os.Getenv(samplesVariable) != ""}
	took, hasPassed := r.run(ctx, p)
	if res.Took = took; hasPassed {
		res.Verdict, res.Ended = passed, time.Now()
	} else if ctx.Err() == nil {
		res.Verdict, res.Ended = failed, time.Now()
	}
	return res.Verdict, errors.Join(log.Close(), res.save(p))
}
