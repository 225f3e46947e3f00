package console

import (
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"weed/internal/bucket/lifecycle"
	"weed/internal/text/amount"
)

// ruleNumbers are the fields of a new rule that take a number.
var ruleNumbers = []struct {
	name, label string
	in          func(*lifecycle.Rule) *int
}{
	{"days", "Delete objects after days", func(r *lifecycle.Rule) *int { return &r.Days }},
	{"noncurrent", "Remove old versions after days", func(r *lifecycle.Rule) *int { return &r.NoncurrentDays }},
	{"keep", "Old versions to keep", func(r *lifecycle.Rule) *int { return &r.KeepNoncurrent }},
	{"uploads", "Abort unfinished uploads after days", func(r *lifecycle.Rule) *int { return &r.UploadDays }},
}

func showLifecycle(p *place, box *panel) error {
	config, err := p.s3.Lifecycle(p.asking, p.bucket)
	if err != nil {
		return err
	}
	box.Help, box.Button = "Rules remove objects, old versions and unfinished uploads by their age. You see a dry run before a new rule takes effect.", "Preview rule"
	box.Table = plainTable("This bucket has no rules.", "Name", "Rule", "Actions")
	for i := range config.Rules {
		r := &config.Rules[i]
		remove := button{Text: "Remove", Name: "lifecycle", Danger: true, Target: link("settings", "bucket", p.bucket, "remove", r.ID)}
		box.Table.Rows = append(box.Table.Rows, []cell{{Text: r.ID}, {Text: r.Summary()}, {Buttons: []button{remove}}})
	}
	box.Fields = []field{{Name: "name", Label: "Name of a new rule", Required: true}, {Name: "prefix", Label: "Only keys with this prefix", Hint: "all keys"}}
	for _, n := range ruleNumbers {
		box.Fields = append(box.Fields, field{Name: n.name, Label: n.label})
	}
	box.Fields = append(box.Fields, field{Name: "markers", Label: "Delete markers", Checks: []check{{Value: "yes", Label: "Remove those that hide no version"}}})
	return nil
}

func saveLifecycle(p *place) (string, error) {
	config, err := p.s3.Lifecycle(p.asking, p.bucket)
	if err != nil {
		return "", err
	}
	// After a refused removal the page's URL still names that rule, so the form for a new rule is recognized by its own field.
	if p.param("name") == "" && p.param("remove") != "" {
		return "", p.removeRule(config, p.param("remove"))
	}
	rule, err := p.typedRule()
	switch {
	case err != nil:
		return "", err
	case slices.ContainsFunc(config.Rules, func(r lifecycle.Rule) bool { return r.ID == rule.ID }):
		return "", &refusal{http.StatusConflict, "A rule with this name exists already. Remove it first, or choose another name."}
	case !p.isConfirmed():
		return "", p.previewRule(rule)
	}
	config.Rules = append(config.Rules, *rule)
	return "The rule was added.", p.s3.SetLifecycle(p.asking, p.bucket, config)
}

func (p *place) removeRule(config *lifecycle.Config, id string) error {
	i := slices.IndexFunc(config.Rules, func(r lifecycle.Rule) bool { return r.ID == id })
	if i < 0 {
		return &refusal{http.StatusNotFound, "There is no such rule."}
	}
	if !p.isConfirmed() {
		p.ask(panel{Title: "Remove this rule?", Button: "Remove rule", Facts: []fact{{Name: "Name", Value: id}, {Name: "Rule", Value: config.Rules[i].Summary()}}}, p.Here)
		return nil
	}
	config.Rules = slices.Delete(config.Rules, i, i+1)
	if err := p.s3.SetLifecycle(p.asking, p.bucket, config); err != nil {
		return err
	}
	return p.done(p.Here, notice{Text: "The rule was removed."})
}

func (p *place) typedRule() (*lifecycle.Rule, error) {
	prefix, markers := p.param("prefix"), p.param("markers") != ""
	r := &lifecycle.Rule{ID: strings.TrimSpace(p.param("name")), Enabled: true, Filter: lifecycle.Filter{Form: lifecycle.InFilter, Prefix: &prefix}}
	acts := markers
	for _, n := range ruleNumbers {
		if text := strings.TrimSpace(p.param(n.name)); text != "" {
			value, err := strconv.Atoi(text)
			if err != nil || value < 1 {
				return nil, badInput("“" + n.label + "” takes a whole number from 1 on, or nothing.")
			}
			*n.in(r), acts = value, true
		}
	}
	switch {
	case r.ID == "":
		return nil, badInput("Give the rule a name.")
	case !acts:
		return nil, badInput("The rule would remove nothing. Fill in at least one number, or select the delete markers.")
	case markers && r.Days > 0:
		return nil, badInput("S3 does not allow one rule to delete objects and to remove delete markers. Add two rules.")
	case markers:
		r.ExpiredMarkers = &markers
	}
	return r, nil
}

var removalKinds = map[string]string{"current": "object", "noncurrent": "old version", "marker": "delete marker", "upload": "unfinished upload"}

// previewRule shows the dry run of a rule, and asks whether to add the rule. In a large bucket it stops early, and says so.
func (p *place) previewRule(rule *lifecycle.Rule) error {
	const shown = 20
	examples := plainTable("Nothing is due now.", "Key", "Kind", "Size")
	var entries, bytes uint64
	next := ""
	for end := time.Now().Add(patience / 3); ; {
		step, err := p.s3.PreviewLifecycle(p.asking, p.bucket, &lifecycle.Config{Rules: []lifecycle.Rule{*rule}}, time.Time{}, next)
		if err != nil {
			return err
		}
		entries, bytes = entries+uint64(len(step.Entries))+step.Omitted, bytes+step.OmittedBytes
		for _, e := range step.Entries {
			if bytes += e.Size; len(examples.Rows) < shown {
				examples.Rows = append(examples.Rows, []cell{{Text: e.Key}, {Text: removalKinds[e.Action]}, size(e.Size)})
			}
		}
		if next = step.Next; next == "" || time.Now().After(end) {
			break
		}
	}
	due := fact{Name: "Due now", Value: amount.Of(entries, "item"), Note: size(bytes).Text}
	help := "This is a dry run: nothing has changed. The rule removes what is due now, and later all that becomes due."
	if entries > shown {
		help += " The table shows the first " + amount.Of(shown, "item") + "."
	}
	if next != "" {
		due.Value, examples.Empty = "at least "+due.Value, "Nothing is due among the first keys."
		help += " The dry run covered only a part of this bucket. In the shell, s3.bucket.lifecycle -dryRun covers all of it."
	}
	kept := []string{"name", "prefix", "markers"}
	for _, n := range ruleNumbers {
		kept = append(kept, n.name)
	}
	p.ask(panel{Title: "Add this rule?", Button: "Add rule", Help: help, Table: examples,
		Facts: []fact{{Name: "Name", Value: rule.ID}, {Name: "Rule", Value: rule.Summary()}, due}}, p.Here, kept...)
	return nil
}
