package console

import (
	"slices"
	"strconv"
	"strings"

	"weed/internal/bucket/events"
	"weed/s3/xmlbody"
)

func showEvents(p *place, box *panel) error {
	rules, err := p.s3.EventRules(p.asking, p.bucket)
	box.Help, box.Button = "Rules send changes of objects to a webhook. An administrator creates such a target with s3.target.set in the shell.", "Add event rule"
	box.Table = plainTable("This bucket sends no events.", "Name", "Rule", "Actions")
	for i := range rules {
		remove := button{Text: "Remove", Name: "events", Danger: true, Target: link("settings", "bucket", p.bucket, "removeEvents", rules[i].ID)}
		box.Table.Rows = append(box.Table.Rows, []cell{{Text: rules[i].ID}, {Text: rules[i].Summary()}, {Buttons: []button{remove}}})
	}
	kinds := field{Name: "kinds", Label: "Kinds of change"}
	for i, g := range events.Groups {
		kinds.Checks = append(kinds.Checks, check{Value: g.Selector, Label: g.Word, On: i == 0})
	}
	box.Fields = []field{{Name: "target", Label: "Target", Required: true}, kinds,
		{Name: "begins", Label: "Keys that begin with", Hint: "anything"}, {Name: "ends", Label: "Keys that end with", Hint: "anything"}}
	return err
}

func saveEvents(p *place) (string, error) {
	rules, err := p.s3.EventRules(p.asking, p.bucket)
	if err != nil {
		return "", err
	}
	save := func(rules events.Rules) error {
		return p.s3.Put(p.asking, p.sub("notification"), xmlbody.AppendNotification(nil, rules))
	}
	target := strings.TrimSpace(p.param("target"))
	if id := p.param("removeEvents"); target == "" && id != "" {
		if err := save(slices.DeleteFunc(rules, func(r events.Rule) bool { return r.ID == id })); err != nil {
			return "", err
		}
		return "", p.done(p.Here, notice{Text: "The event rule was removed."})
	}
	if err := events.CheckName(target); err != nil {
		return "", badInput("Enter the name of a target, such as thumbnails.")
	}
	rule := events.Rule{Form: events.Queue, ARN: events.ARN(target), Events: p.params("kinds"), Prefix: p.param("begins"), Suffix: p.param("ends")}
	if len(rule.Events) == 0 {
		return "", badInput("Choose at least one kind of change.")
	}
	return "The event rule was added.", save(append(rules, rule))
}

// showTargets shows the queues of all buckets, because they share the targets.
func showTargets(p *place, box *panel) error {
	f, err := p.openFiler()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	list, err := f.Targets(p.asking)
	box.Omit = len(list.Targets) == 0 && list.Paused == ""
	if list.Paused != "" {
		box.State = cell{Text: "paused", Class: warning, Badge: true}
		box.Help = "Events and lifecycle rules are paused (" + list.Paused + "). s3.resume in the shell resumes them."
	}
	box.Table = plainTable("There are no targets.", "Target", "URL", "Waiting", "Delivered", "Dropped", "State")
	for i := range list.Targets {
		t, state := &list.Targets[i], cell{Text: "ok"}
		if t.Problem != "" {
			state = cell{Text: t.Problem, Class: bad}
		}
		waiting := cell{Text: strconv.FormatInt(t.Waiting, 10) + " of " + strconv.FormatInt(t.Limit, 10)}
		if t.Waiting >= t.Limit {
			waiting.Class = bad
		}
		box.Table.Rows = append(box.Table.Rows, []cell{{Text: t.Name}, {Text: t.URL}, waiting, number(uint64(t.Delivered)), number(uint64(t.Dropped)), state})
	}
	return err
}
