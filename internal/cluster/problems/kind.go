package problems

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"weed/internal/text/spelling"
	"weed/internal/text/termtext"
	"weed/internal/wire"
)

// A Kind names a problem for programs. Released kinds keep their names.
type Kind string

// A Weight says how bad a problem is.
type Weight string

// The weights.
const (
	Warning Weight = "warning" // somebody should look at it
	Error   Weight = "error"   // something has failed, or is exposed
)

// A row of the table is all that is said about one kind. In its texts, {name} stands for a field, and {Name} for that field as a sentence.
// {name|a|b} is a if the field counts one thing, and b otherwise.
type row struct {
	kind   Kind
	weight Weight
	unsafe bool // see Problem.Unsafe
	origin origin
	// needsServer says that another volume server would end the problem.
	needsServer bool

	what, then string   // one short line each, as far as the fields allow
	details    []string // a detail with an empty field is left out
	command    string   // it is left out if a field is empty
}

// An origin says which causes a kind of problem may follow from. It is then shown among the details of its cause.
type origin uint8

const (
	standsAlone  origin = iota // clients notice it, or it needs its own remedy
	ofItsServer                // a server that it names is down, or has a broken or full disk
	ofItsMachine               // the same, or a disk with the state of that server's machine is broken or full
	ofAnyLoss                  // as ofItsServer, or else any cause: a volume that has gone on without a copy does not know where that copy was
)

// Fields are the values for the texts of a kind. Nothing in a value is interpreted, so a value may hold a user's text.
type Fields map[string]string

// A Problem is one thing that is wrong. New creates it.
type Problem struct {
	Kind   Kind
	Weight Weight
	// Unsafe says that no machine may be stopped now: a copy is missing, or clients already fail. A failed part whose work the others
	// have taken over is an Error, and is not unsafe.
	Unsafe              bool
	What, Then, Details string // sentences
	// Command repairs the problem, or says more. It is "" if no command helps. spelling.Style adds the flags that name the store.
	Command string
	Since   time.Time // zero if that is not known

	Server, Dir string   // the fields of these names
	Volumes     []uint32 // some that it is about
	NeedsServer bool     // another volume server would end it

	others []string         // further servers that it is about
	disk   *wire.ServerDisk // set if the problem is that this disk is broken or full
}

// Advice returns all that is said after What.
func (p *Problem) Advice() string { return strings.TrimSpace(p.Then + " " + p.Details) }

func (p Problem) since(t time.Time) Problem {
	p.Since = t
	return p
}

func (p Problem) unsafeIf(unsafe bool) Problem {
	p.Unsafe = unsafe
	return p
}

// rank returns the place of a kind in the table. A graver kind has a lower rank.
func (k Kind) rank() int { return slices.IndexFunc(table, func(r row) bool { return r.kind == k }) }

// New returns a problem with the weight, the sentences and the command that the table has for its kind.
func New(kind Kind, f Fields) Problem {
	r := &table[kind.rank()]
	p := Problem{Kind: kind, Weight: r.weight, Unsafe: r.unsafe, NeedsServer: r.needsServer, Server: f["server"], Dir: f["dir"]}
	p.What, _ = f.fill(r.what)
	p.Then, _ = f.fill(r.then)
	if command, complete := f.fill(r.command); complete {
		p.Command = command
	}
	for _, detail := range r.details {
		if text, complete := f.fill(detail); complete {
			p.Details = strings.TrimSpace(p.Details + " " + text)
		}
	}
	return p
}

var placeholder = regexp.MustCompile(`\{(\w+)(?:\|([^|}]*)\|([^|}]*))?\}`)

// fill puts the fields into a text of the table. complete says that none of them is empty.
func (f Fields) fill(text string) (_ string, complete bool) {
	complete = true
	text = placeholder.ReplaceAllStringFunc(text, func(match string) string {
		parts := placeholder.FindStringSubmatch(match)
		name, singular, plural := strings.ToLower(parts[1]), parts[2], parts[3]
		complete = complete && f[name] != ""
		switch {
		case singular != plural && strings.HasPrefix(f[name], "1 "):
			return singular
		case singular != plural:
			return plural
		case name != parts[1]:
			return Sentence(inOneLine(f[name]))
		}
		return inOneLine(f[name])
	})
	return strings.TrimSpace(text), complete
}

// inOneLine keeps a text from adding lines. In an open store, anybody may have reported that text.
func inOneLine(text string) string { return termtext.Escape(strings.ReplaceAll(text, "\n", " ")) }

// diskArguments returns the words that name a disk in a command. It returns "" if a word would pass for a flag, or can't be shown as it is.
func diskArguments(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if strings.HasPrefix(word, "-") || inOneLine(word) != word {
			return ""
		}
		quoted[i] = spelling.Quote(word)
	}
	return strings.Join(quoted, " ")
}

// Sentence turns a server's message into a sentence. A first word that may be a name, such as an address or a file, keeps its case.
func Sentence(text string) string {
	if text == "" {
		return ""
	}
	if first, _, _ := strings.Cut(text, " "); strings.Trim(first, "abcdefghijklmnopqrstuvwxyz,") == "" {
		text = strings.ToUpper(text[:1]) + text[1:]
	}
	return strings.TrimSuffix(text, ".") + "."
}

// maxNamed bounds the servers or reasons that one problem names.
const maxNamed = 5

// some joins the first few of some texts.
func some(texts []string, separator string) string {
	if more := len(texts) - maxNamed; more > 0 {
		return fmt.Sprintf("%s%sand %d more", strings.Join(texts[:maxNamed], separator), separator, more)
	}
	return strings.Join(texts, separator)
}
