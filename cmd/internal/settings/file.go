package settings

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/BurntSushi/toml"

	"weed/internal/text/plaintext"
)

// maxFileBytes is many times the size of a file with all settings.
const maxFileBytes = 64 << 10

// file holds the values of a TOML file in the order of their lines. Sections and dotted keys are joined to one key.
type file []fileEntry

type fileEntry struct {
	entry
	line int
}

func (f file) find(s *Setting) *entry {
	for _, key := range s.keys {
		if i := slices.IndexFunc(f, func(e fileEntry) bool { return e.key == key }); i >= 0 {
			return &f[i].entry
		}
	}
	return nil
}

func readFile(path string) (file, error) {
	in, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer func() { _ = in.Close() }()
	text, err := io.ReadAll(io.LimitReader(in, maxFileBytes+1))
	if err != nil {
		return nil, err
	}
	if len(text) > maxFileBytes {
		return nil, fmt.Errorf("%s is larger than %d KiB: it is no configuration file", path, maxFileBytes>>10)
	}
	return parseFile(path, string(plaintext.Decode(text)))
}

func parseFile(path, text string) (file, error) {
	var top map[string]toml.Primitive
	meta, err := toml.Decode(text, &top)
	if err != nil {
		return nil, syntaxError(path, text, err)
	}
	r := tableReader{path: path, meta: &meta, lines: map[string]int{}}
	if err := r.read(nil, top); err != nil {
		return nil, err
	}
	if err := r.checkNoneDropped(); err != nil {
		return nil, err
	}
	slices.SortFunc(r.file, func(a, b fileEntry) int { return cmp.Or(a.line-b.line, strings.Compare(a.key, b.key)) })
	seen := map[string]int{}
	for _, e := range r.file {
		if line, twice := seen[e.key]; twice { // once in quotes, and once in a section
			return nil, fmt.Errorf("%s: %.64q is also set in line %d", e.source, e.key, line)
		}
		seen[e.key] = e.line
	}
	return r.file, nil
}

const quoteAdvice = `If one key begins with another, quote it ("ip.bind" = ...), and give it no section of its own. In [s3] and [filer], write enabled = true`

var confidential = regexp.MustCompile(`(?i)password|secret`)

func syntaxError(path, text string, err error) error {
	var syntax toml.ParseError
	if !errors.As(err, &syntax) {
		return fmt.Errorf("%s: %w", path, err)
	}
	lines := strings.Split(text, "\n")
	message := syntax.Message
	switch {
	case strings.Contains(message, "already"):
		message += " " + quoteAdvice
	case confidential.MatchString(lines[max(0, min(syntax.Position.Line, len(lines))-1)]): // the parser may quote the value
		message = `write key = "value"`
	case strings.Contains(message, "expected value"), strings.Contains(strings.ToLower(message), "invalid"), strings.Contains(message, "top-level item"):
		message += "; put strings, addresses, durations and replication codes in quotes"
	}
	return fmt.Errorf("%s:%d: invalid TOML: %s", path, syntax.Position.Line, message)
}

// tableReader flattens the tables of a parsed file.
type tableReader struct {
	path string
	meta *toml.MetaData
	file file
	// lines has the line of each value and each table that was read, by its key in TOML's form.
	lines map[string]int
}

func (r *tableReader) read(parent toml.Key, table map[string]toml.Primitive) error {
	for name, primitive := range table {
		var p probe
		var at toml.ParseError
		errors.As(r.meta.PrimitiveDecode(primitive, &p), &at)
		key := append(slices.Clone(parent), name)
		r.lines[key.String()] = at.Position.Line
		if _, isTable := p.value.(map[string]any); isTable {
			var inner map[string]toml.Primitive
			if err := r.meta.PrimitiveDecode(primitive, &inner); err != nil {
				return err
			}
			if err := r.read(key, inner); err != nil {
				return err
			}
			continue
		}
		e := fileEntry{entry{key: strings.Join(key, "."), source: fmt.Sprintf("%s:%d", r.path, at.Position.Line)}, at.Position.Line}
		var ok bool
		if e.value, ok = asFlag(p.value); !ok {
			return fmt.Errorf("%s: %.64q needs a string, a number, true, false, or a list", e.source, e.key)
		}
		r.file = append(r.file, e)
	}
	return nil
}

// checkNoneDropped refuses a key that is both a value and a table, as in "ip.bind = ..." followed by "ip = ...". That is invalid TOML, but
// the library keeps one of the two without an error. It still lists all keys that it has parsed.
func (r *tableReader) checkNoneDropped() error {
	for _, long := range r.meta.Keys() {
		for n := 1; n < len(long); n++ {
			short := long[:n]
			_, wasRead := r.lines[long[:n+1].String()]
			if kind := r.meta.Type(short...); kind != "" && kind != "Hash" || !wasRead {
				return fmt.Errorf("%s:%d: invalid TOML: %.64s is set, and also begins the key %.64s. %s", r.path, r.lines[short.String()], short, long, quoteAdvice)
			}
		}
	}
	return nil
}

// A probe takes any value, and then fails: the library reports the line of a key only in an error.
type probe struct{ value any }

// UnmarshalTOML implements toml.Unmarshaler.
func (p *probe) UnmarshalTOML(value any) error {
	p.value = value
	return errors.ErrUnsupported
}

// asFlag returns a value as it would be typed on the command line.
func asFlag(value any) (text string, ok bool) {
	switch v := value.(type) {
	case string, int64, float64, bool:
		return fmt.Sprint(v), true
	case []any:
		items := make([]string, len(v))
		for i := range v {
			if items[i], ok = asFlag(v[i]); !ok {
				return "", false
			}
		}
		return strings.Join(items, ","), true
	}
	return "", false
}
