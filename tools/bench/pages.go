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

// pageParts are the parts whose figures are in docs/reference/performance.md.
const pageParts = "put,reads,secret,erasure-reads,encryption,backup,cluster,stores,disks,idle,objects,stream,spinning,spinning-four,spinning-background,spinning-stripes,rough-days,survive-one,steady-one,steady-two,steady-random,spinning-survive,spinning-metadata,small-puts,small-space,spinning-deletion,growth,postgres-growth"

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

// A measurement is what a run writes into the manual.
type measurement struct {
	rows  rows
	stamp string // see stamps.go
	whole bool   // all parts have run
}

// fill replaces the rows of a page's tables that were measured. A table is replaced as a whole or not at all, so that its
// stamp is true for all its figures. Each measured row must have its table.
func (m measurement) fill(page string) (string, error) {
	lines, unused := strings.Split(page, "\n"), maps.Clone(m.rows)
	var errs []error
	for i := range lines {
		if !strings.HasPrefix(lines[i], "|--") {
			continue
		}
		end := i + 1
		for end < len(lines) && strings.HasPrefix(lines[end], "| ") {
			end++
		}
		table := lines[i+1 : end]
		// The modelled disks need root, so even a whole run may lack their table. The large stores have a run of their own.
		needed := m.whole && (len(table) == 0 || !slices.Contains([]string{coldSmall, namesSize, upkeepCheck, blobMemory}, cellsOf(table[0])[0]))
		if !needed && !slices.ContainsFunc(table, func(line string) bool { return m.rows[cellsOf(line)[0]] != nil }) {
			continue
		}
		for k, line := range table {
			cells := cellsOf(line)
			if label, measured := cells[0], m.rows[cells[0]]; len(measured) != len(cells)-1 {
				errs = append(errs, fmt.Errorf("the row %q has %d figures, and the run has measured %d", label, len(cells)-1, len(measured)))
			} else {
				table[k] = "| " + label + " | " + strings.Join(measured, " | ") + " |"
			}
			delete(unused, cells[0])
		}
		if end+1 < len(lines) && isStamp(lines[end+1]) {
			lines[end+1] = m.stamp
		} else {
			errs = append(errs, fmt.Errorf("no line below the table %q says when it was measured", lines[i-1]))
		}
	}
	if len(unused) > 0 {
		errs = append(errs, fmt.Errorf("no table has the rows %q", slices.Sorted(maps.Keys(unused))))
	}
	return strings.Join(lines, "\n"), errors.Join(errs...)
}

func cellsOf(line string) []string { return strings.Split(strings.Trim(line, "| "), " | ") }

// write fills a page, and draws the README's chart if its figures were measured.
func (m measurement) write(page string) error {
	old, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	filled, err := m.fill(spreadStamp(string(old)))
	if err != nil {
		return fmt.Errorf("%s: %w", page, err)
	}
	if chart := m.rows.chart(); chart != "" {
		err = os.WriteFile(chartFile, []byte(chart), 0o644)
	}
	return errors.Join(err, os.WriteFile(page, []byte(gatherStamps(filled)), 0o644))
}

// describeRun returns the stamp that says what is measured, and where. It refuses a busy machine.
func describeRun(weed string) (string, error) {
	version, err := exec.Command(weed, "version").Output()
	if err != nil {
		return "", err
	}
	const window = 3 * time.Second
	before, err1 := busyTime()
	time.Sleep(window)
	after, err2 := busyTime()
	if err := errors.Join(err1, err2); err != nil {
		return "", err
	}
	if cores := float64(after-before) / float64(window); cores > 0.1 {
		return "", fmt.Errorf("other programs use %.2f cores: the manual's figures need an idle machine", cores)
	}
	return fmt.Sprintf("*Measured on %s with %s, on %d cores of %s.*", time.Now().UTC().Format(time.DateOnly),
		strings.TrimSpace(string(version)), runtime.NumCPU(), cpuName()), nil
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
