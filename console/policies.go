package console

import (
	"errors"
	"slices"
	"strings"

	"weed/internal/http/httpx"
	"weed/s3/keyring"
)

func showPolicies(v *visit) error {
	records, policies, err := v.entries(keyring.Policy, "Policies")
	if err != nil {
		return err
	}
	all, err := records.Snapshot(v.asking)
	if err != nil {
		return err
	}
	holders := map[string][]string{}
	for _, e := range slices.Concat(all.Entries(keyring.User), all.Entries(keyring.Group)) {
		for _, policy := range e.Policies {
			holders[policy] = append(holders[policy], string(e.Kind)+" "+e.Name)
		}
	}
	name, document := field{Name: "name", Label: "Name", Required: true}, field{Name: "document", Label: "Policy", Lines: 12}
	edited := field{Name: "edited"}
	if v.param("do") == "template" {
		name.Value, document.Value, err = chosenTemplate(v)
		if slices.ContainsFunc(policies, func(p keyring.Entry) bool { return p.Name == name.Value }) {
			name.Value = "" // the name is taken
		}
	}
	var rows [][]cell
	for _, p := range policies {
		title := p.Name
		if more := slices.Concat(p.Actions, p.Policies); len(more) > 0 {
			title += " (with " + strings.Join(more, ", ") + ")"
		}
		rows = append(rows, []cell{{Text: title}, listCell(holders[p.Name]),
			{Buttons: []button{{Text: "Edit", Link: link("policies", "edit", p.Name)}, actionButton("Delete", "dropPolicy", p.Name)}}})
		if p.Name == v.param("edit") && v.param("do") != "template" {
			name.Value, edited.Value, document.Value = p.Name, p.Name, indented(p.Document)
		}
	}
	v.tabulate("policy document", rows, "Name", "Attached to", "Manage")
	v.Table.Empty = "There are no policies here. A policy gives finer rights than a list of actions, and can deny."
	v.Panels = []panel{templatePanel(v), v.refill(panel{Name: "policy", Title: "Create or change a policy", Button: "Save", Fields: []field{name, document, edited},
		Help: "A policy in IAM's format, as JSON. Attach it under Users or Groups."})}
	return err
}

func saveUserPolicy(v *visit) error {
	if v.param("do") == "template" {
		return showPolicies(v)
	}
	records, err := v.records()
	if err != nil {
		return err
	}
	name := strings.TrimSpace(v.param("name"))
	// The editor says which policy it has opened, and replaces no other. A script that posts only a name replaces that policy.
	mayReplace := !v.form().Has("edited") || string(v.form().Peek("edited")) == name
	_, err = records.Update(v.asking, keyring.Policy, name, func(e *keyring.Entry, exists bool) error {
		if exists && !mayReplace {
			return errors.New("the name is taken. Choose another name, or press Edit beside that policy")
		}
		e.Document = []byte(v.param("document"))
		return nil
	})
	if err != nil {
		return notSaved("The policy was not saved", err)
	}
	httpx.Concerns(v.http, "policy "+name)
	return v.done(link("policies"), notice{Text: "The policy was saved."})
}
