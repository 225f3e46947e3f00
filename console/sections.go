package console

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"weed/internal/cluster/problems"
	"weed/internal/ops/gateway"
)

// A section is one box on a page, such as a setting of a bucket. T is what the page is about.
//
// To add a section, write its two functions and list it in bucketSettings or objectSections. The page takes care of the form, its
// token, errors and the redirect.
type section[T any] struct {
	name, title string
	adminOnly   bool // it uses the cluster's secret, and not the visitor's key
	// show fills in the box. Its error is shown in the box, and the rest of the page stays.
	show func(T, *panel) error
	// save handles the form. It returns the text that the page shows afterwards. nil: the box has no form.
	save func(T) (notice string, err error)
}

// A panel is what a section shows.
type panel struct {
	Name, Title, Help string
	State             cell // beside the title
	Facts             []fact
	Table             *table
	Fields            []field
	Button            string // "" if there is no form
	Danger            bool
	Problem           string
	Links             []cell // below the table
	Omit              bool   // the section does not apply here
}

func (s *section[T]) isFor(v *visit) bool { return !s.adminOnly || v.Admin }

func showSections[T any](v *visit, about T, all []section[T]) {
	for _, s := range all {
		if !s.isFor(v) {
			continue
		}
		p := panel{Name: s.name, Title: s.title}
		if s.save != nil {
			p.Button = "Save"
		}
		if err := s.show(about, &p); gateway.HasStatus(err, http.StatusForbidden) {
			p = panel{Title: s.title, Help: "Your key may not read this."}
		} else if err != nil {
			p = panel{Title: s.title, Problem: refusalOf(err).text}
		}
		if !p.Omit {
			v.Panels = append(v.Panels, v.refill(p))
		}
	}
}

// saveSection passes a form to the section that it names.
func saveSection[T any](v *visit, about T, all []section[T]) error {
	i := slices.IndexFunc(all, func(s section[T]) bool { return s.name == v.param("do") && s.save != nil && s.isFor(v) })
	if i < 0 {
		return &refusal{http.StatusBadRequest, "There is no such action."}
	}
	text, err := all[i].save(about)
	if err != nil || v.answered || len(v.Panels) > 0 { // a panel is the question of ask
		return err
	}
	return v.done(v.Here, notice{Text: text})
}

// ask shows a question instead of saving a form. Its button sends the kept fields to the same section again, with a confirmation.
func (v *visit) ask(question panel, cancel string, kept ...string) {
	question.Name, question.Danger = v.param("do"), true
	question.Fields = append(question.Fields, field{Name: "confirmed", Value: "yes"})
	for _, name := range kept {
		question.Fields = append(question.Fields, field{Name: name, Value: string(v.form().Peek(name))})
	}
	v.Panels, v.Links = []panel{question}, []cell{{Text: "Cancel", Link: cancel}}
}

// isConfirmed reads only the form. Otherwise a link could take the question away from the forms of its page.
func (v *visit) isConfirmed() bool { return v.form().Has("confirmed") }

// plainTable returns a table for a panel. It can't be searched or sorted.
func plainTable(empty string, heads ...string) *table {
	t := &table{Empty: empty}
	for _, text := range heads {
		h := head{Text: text}
		if text == "Size" {
			h.Class = "number"
		}
		t.Heads = append(t.Heads, h)
	}
	return t
}

// refill keeps what the visitor has typed into a form that was refused.
func (v *visit) refill(p panel) panel {
	if !v.http.IsPost() || v.param("do") != p.Name {
		return p
	}
	for i := range p.Fields {
		switch f := &p.Fields[i]; {
		case f.Pairs != nil:
			f.Pairs = pairsField(f.Name, v.pairs(f.Name)).Pairs
		case f.Checks != nil:
			for j := range f.Checks {
				f.Checks[j].On = slices.Contains(v.params(f.Name), f.Checks[j].Value)
			}
		default:
			f.Value = v.param(f.Name)
		}
	}
	return p
}

// A check is a checkbox of a field.
type check struct {
	Value, Label string
	On           bool
}

// pairsField returns a field for names and values, with two empty rows.
func pairsField(name string, pairs []gateway.Pair) field {
	return field{Name: name, Pairs: append(slices.Clone(pairs), gateway.Pair{}, gateway.Pair{})}
}

// pairs returns the rows of a pairsField that have a name.
func (v *visit) pairs(name string) (all []gateway.Pair) {
	keys, values := v.params(name+".name"), v.params(name+".value")
	for i := range min(len(keys), len(values)) {
		if key := strings.TrimSpace(keys[i]); key != "" {
			all = append(all, gateway.Pair{Key: key, Value: values[i]})
		}
	}
	return all
}

// An option is a choice of a field, and what it stands for.
type option[T any] struct {
	label string
	value T
}

type options[T any] []option[T]

func (all options[T]) field(name, label string, first int) field {
	f := field{Name: name, Label: label, Value: all[first].label}
	for _, o := range all {
		f.Choices = append(f.Choices, o.label)
	}
	return f
}

func (all options[T]) chosen(v *visit, name string) (value T, err error) {
	i := slices.IndexFunc(all, func(o option[T]) bool { return o.label == v.param(name) })
	if i < 0 {
		return value, badInput("Choose one of the values that “" + name + "” offers.")
	}
	return all[i].value, nil
}

func badInput(text string) error { return &refusal{http.StatusBadRequest, text} }

// A notice is shown once, on the page that follows a form.
type notice struct {
	Text     string
	Snippets []snippet
	page     string
}

// A snippet is a text to copy.
type snippet struct{ Title, Text string }

// done sends the visitor to a page that shows a notice. A reload then repeats nothing.
func (v *visit) done(page string, n notice) error {
	n.page = page
	v.session.notice.Store(&n)
	return v.redirect(page)
}

// takeNotice compares the pages, because another tab may be loading its own page meanwhile.
func (v *visit) takeNotice() {
	if n := v.session.notice.Load(); n != nil && n.page == v.Here && v.http.IsGet() && v.session.notice.CompareAndSwap(n, nil) {
		v.Notice = n
	}
}

// refusalOf returns the status and the text with which an error is shown.
func refusalOf(err error) *refusal {
	var own *refusal
	var s3 *gateway.Error
	switch {
	case errors.As(err, &own):
		return own
	case gateway.IsWrongKey(err):
		return &refusal{http.StatusForbidden, "The S3 gateway does not know this key. A new key needs a second, and a hashed key can't be used for S3."}
	case gateway.IsLocked(err):
		return errLocked
	case gateway.HasStatus(err, http.StatusForbidden) && !gateway.IsOverQuota(err):
		return &refusal{http.StatusForbidden, "Access denied: your key may not do this, or a setting of the bucket forbids it."}
	case errors.As(err, &s3):
		return &refusal{s3.Status, problems.Sentence(s3.Error())}
	}
	return serverRefusal(err)
}
