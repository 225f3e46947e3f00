package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/http/httpx"
	"weed/s3/keyring"
)

var errNoSecret = &refusal{http.StatusConflict, `Users and keys need the secret of the cluster. Create one with "weed secret", and give it to all servers with -secretFile.`}

// records returns the users and keys that the masters keep.
func (c *Console) records() (*keyring.Records, error) {
	if c.cfg.Trust == nil {
		return nil, errNoSecret
	}
	return &keyring.Records{Masters: c.cfg.Client, Secret: c.cfg.Trust.Secret()}, nil
}

func listCell(items []string) cell { return cell{Text: strings.Join(items, ", ")} }

// actionButton returns a button that runs an action for one name.
func actionButton(text, action, name string) button {
	return button{Text: text, Name: action, Target: link("actions", "name", name), Danger: text == "Delete"}
}

// usersAndKeys is the one section for all that says who may do what.
const usersAndKeys = "Users and keys"

func (v *visit) showAccountTabs(current string) {
	v.Title, v.Section, v.Tab = usersAndKeys, usersAndKeys, current
	v.Tabs = []cell{{Text: "Access keys", Link: link("keys")}, {Text: "Users", Link: link("users")}, {Text: "Groups", Link: link("groups")},
		{Text: "Policies", Link: link("policies")}, {Text: "Single sign-on", Link: link("providers")}}
}

// notSaved shows why the records refuse a change.
func notSaved(what string, err error) error {
	if errors.Is(err, client.ErrUnavailable) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return badInput(what + ": " + strings.TrimSuffix(err.Error(), ".") + ".")
}

// entries begins the page of the users, the groups or the policies.
func (v *visit) entries(kind keyring.Kind, tab string) (*keyring.Records, []keyring.Entry, error) {
	v.showAccountTabs(tab)
	records, err := v.records()
	if err != nil {
		return nil, nil, err
	}
	all, err := records.Entries(v.asking, kind)
	return records, all, err
}

func showUsers(v *visit) error {
	records, users, err := v.entries(keyring.User, "Users")
	if err != nil {
		return err
	}
	keys, err := records.List(v.asking)
	if err != nil {
		return err
	}
	keysOf := map[string]int{}
	for i := range keys {
		keysOf[keys[i].Identity]++
	}
	var rows [][]cell
	for _, u := range users {
		count := number(keysOf[u.Name])
		count.Link = link("keys", "q", u.Name)
		state, toggle := cell{Text: "active", Class: good, Badge: true}, actionButton("Disable", "disableUser", u.Name)
		if u.Disabled {
			state, toggle = cell{Text: "disabled", Class: warning, Badge: true}, actionButton("Enable", "enableUser", u.Name)
		}
		rows = append(rows, []cell{{Text: u.Name}, listCell(u.Actions), listCell(u.Groups), listCell(u.Policies), count, state, {Buttons: []button{
			{Text: "Edit", Link: link("users", "edit", u.Name)}, {Text: "Create key", Link: link("newkey", "user", u.Name)}, toggle, actionButton("Delete", "dropUser", u.Name)}}})
	}
	v.tabulate("user", rows, "Name", "Rights", "Groups", "Policies", "Keys", "State", "Manage")
	v.Table.Empty = "There are no users here. A user gives several keys the same rights. A single key needs no user."
	return v.offerEntry(records, keyring.User)
}

func showGroups(v *visit) error {
	records, groups, err := v.entries(keyring.Group, "Groups")
	if err != nil {
		return err
	}
	users, err := records.Entries(v.asking, keyring.User)
	if err != nil {
		return err
	}
	members := map[string][]string{}
	for _, u := range users {
		for _, group := range u.Groups {
			members[group] = append(members[group], u.Name)
		}
	}
	var rows [][]cell
	for _, g := range groups {
		rows = append(rows, []cell{{Text: g.Name}, listCell(g.Actions), listCell(g.Policies), listCell(members[g.Name]),
			{Buttons: []button{{Text: "Edit", Link: link("groups", "edit", g.Name)}, actionButton("Delete", "dropGroup", g.Name)}}})
	}
	v.tabulate("group", rows, "Name", "Rights", "Policies", "Members", "Manage")
	v.Table.Empty = "There are no groups here. A group gives several users the same rights."
	return v.offerEntry(records, keyring.Group)
}

// choices returns a checkbox for each entry.
func choices(all []*keyring.Entry, chosen []string) (checks []check) {
	for _, e := range all {
		checks = append(checks, check{Value: e.Name, Label: e.Name, On: slices.Contains(chosen, e.Name)})
	}
	return checks
}

// policyChoices returns a checkbox for each policy that a user or a group has, or may get.
func policyChoices(all []*keyring.Entry, holder *keyring.Entry) []check {
	return slices.DeleteFunc(choices(all, holder.Policies), func(c check) bool { return !c.On && !holder.MayGet(c.Value) })
}

// offerEntry shows the form for a new user or group. If the request names an entry, the page shows only the form for that entry.
func (v *visit) offerEntry(records *keyring.Records, kind keyring.Kind) error {
	all, err := records.Snapshot(v.asking)
	if err != nil {
		return err
	}
	box := panel{Name: "create", Title: "New " + string(kind), Button: "Create " + string(kind), Fields: []field{{Name: "name", Label: "Name", Required: true}},
		Help: "Rights are Read, List, Write, Tagging or Admin, each for a bucket. Policies give finer rights."}
	edited := &keyring.Entry{}
	for _, e := range all.Entries(kind) {
		if e.Name == v.param("edit") {
			edited, v.Table, v.Links = e, nil, []cell{{Text: "Cancel", Link: link(string(kind) + "s")}}
			box.Name, box.Title, box.Button, box.Fields = "change", "Change the "+string(kind)+" "+e.Name, "Save", []field{{Name: "name", Value: e.Name}}
		}
	}
	box.Fields = append(box.Fields, field{Name: "rights", Label: "Rights, with commas between them", Hint: "Read:photos,List:photos,Write:photos",
		Value: strings.Join(edited.Actions, ",")})
	if checks := choices(all.Entries(keyring.Group), edited.Groups); checks != nil && kind == keyring.User {
		box.Fields = append(box.Fields, field{Name: "groups", Label: "Groups", Checks: checks})
	}
	if checks := policyChoices(all.Entries(keyring.Policy), edited); len(checks) > 0 {
		box.Fields = append(box.Fields, field{Name: "policies", Label: "Policies", Checks: checks})
	}
	v.Panels = []panel{v.refill(box)}
	return nil
}

// saveEntry returns the handler for the form of offerEntry.
func saveEntry(kind keyring.Kind) func(*visit) error {
	return func(v *visit) error {
		records, err := v.records()
		if err != nil {
			return err
		}
		name, isNew := strings.TrimSpace(v.param("name")), v.param("do") != "change"
		saved, err := records.Update(v.asking, kind, name, func(e *keyring.Entry, exists bool) error {
			switch {
			case exists && isNew: // the empty form would remove all rights
				return errors.New("the name exists already. Press Edit in its row")
			case !exists && !isNew:
				return errors.New("it was deleted meanwhile")
			}
			e.Actions, e.Policies = nil, v.params("policies")
			for right := range strings.SplitSeq(v.param("rights"), ",") {
				if right = strings.TrimSpace(right); right != "" {
					e.Actions = append(e.Actions, right)
				}
			}
			if kind == keyring.User {
				e.Groups = v.params("groups")
			}
			return nil
		})
		if err != nil {
			return notSaved("The "+string(kind)+" was not saved", err)
		}
		httpx.Concerns(v.http, fmt.Sprintf("%s %s with rights %v, groups %v and policies %v", kind, name, saved.Actions, saved.Groups, saved.Policies))
		return v.done(link(string(kind)+"s"), notice{Text: "The " + string(kind) + " " + name + " was saved."})
	}
}
