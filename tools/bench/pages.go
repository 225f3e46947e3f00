package main

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// pageParts are the parts whose figures are in docs/performance.md.
const pageParts = "put,reads,secret,erasure-reads,encryption,backup,cluster,stores,disks,growth,postgres-growth"

// rows are the rows of the manual's tables that a run has measured. The key is the text of a row's first cell.
type rows map[string][]string

// add appends a cell to a row. Several figures share the cell.
func (r rows) add(label string, figures ...float64) {
	var texts []string
	for _, f := range figures {
		texts = append(texts, rounded(f))
	}
	r[label] = append(r[label], strings.Join(texts, " / "))
}

// rounded keeps two digits, because the third one differs from run to run.
func rounded(f float64) string {
	f, _ = strconv.ParseFloat(strconv.FormatFloat(f, 'e', 1, 64), 64)
	if f < 1000 {
		return strconv.FormatFloat(f, 'f', max(0, 1-int(math.Floor(math.Log10(cmp.Or(f, 1))))), 64)
	}
	text := strconv.Itoa(int(f))
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// fill replaces the rows of a page's tables that r has. With exact, the page and r must have the same rows, so that no figure of an
// older run stays.
func (r rows) fill(page string, exact bool) (string, error) {
	lines, unused := strings.Split(page, "\n"), maps.Clone(r)
	var errs []error
	for i, line := range lines {
		cells := strings.Split(strings.Trim(line, "| "), " | ")
		label := cells[0]
		isHeader := i+1 < len(lines) && strings.HasPrefix(lines[i+1], "|--")
		switch measured := r[label]; {
		case !strings.HasPrefix(line, "| ") || isHeader || measured == nil && !exact:
		case len(measured) != len(cells)-1:
			errs = append(errs, fmt.Errorf("the row %q has %d figures, and the run has measured %d", label, len(cells)-1, len(measured)))
		default:
			lines[i] = "| " + label + " | " + strings.Join(measured, " | ") + " |"
		}
		delete(unused, label)
	}
	if exact && len(unused) > 0 {
		errs = append(errs, fmt.Errorf("no table has the rows %q", slices.Sorted(maps.Keys(unused))))
	}
	return strings.Join(lines, "\n"), errors.Join(errs...)
}

// write fills the first page exactly, and then the rows that the other pages repeat.
func (r rows) write(pages []string) error {
	for i, name := range pages {
		old, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		filled, err := r.fill(string(old), i == 0)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := os.WriteFile(name, []byte(filled), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// describeRun adds the rows that say what is measured, and where. It refuses a busy machine.
func (r rows) describeRun(weed string) error {
	version, err := exec.Command(weed, "version").Output()
	if err != nil {
		return err
	}
	const window = 3 * time.Second
	before, err1 := busyTime()
	time.Sleep(window)
	after, err2 := busyTime()
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	if cores := float64(after-before) / float64(window); cores > 0.1 {
		return fmt.Errorf("other programs use %.2f cores: the manual's figures need an idle machine", cores)
	}
	r["program"] = []string{strings.TrimSpace(string(version))}
	r["machine"] = []string{fmt.Sprintf("%d cores of %s", runtime.NumCPU(), cpuName())}
	r["date"] = []string{time.Now().UTC().Format(time.DateOnly)}
	return nil
}

// busyTime returns the CPU time that all programs of this machine have used.
func busyTime() (time.Duration, error) {
	stat, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var user, nice, system int64 // in hundredths of a second
	_, err = fmt.Sscanf(string(stat), "cpu %d %d %d", &user, &nice, &system)
	return time.Duration(user+nice+system) * 10 * time.Millisecond, err
}
