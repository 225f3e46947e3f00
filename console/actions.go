package console

import (
	"slices"
	"strings"

	"weed/internal/ops/gateway"
	"weed/internal/security/secret"
	"weed/shell"
)

// An action is a command of the shell. Visitors fill in its fields, and can't choose the command: some read and write files of this
// machine.
type action struct {
	title, command string
	fields         []field
}

// A field is an input of a form. Without a label it is hidden. In an action it is a flag if its name begins with a dash, else an argument.
type field struct {
	Name, Label, Value string
	Hint               string // an example
	Required           bool
	Lines              int // of a text area
	Choices            []string
	Meanings           map[string]string // shown beside Choices
	Checks             []check
	Pairs              []gateway.Pair
	Always             bool // the flag is given also when its value is empty
}

func named(label string, more ...field) []field {
	return append([]field{{Name: "name", Label: label}}, more...)
}

var actions = map[string]action{
	"vacuum":  {"Vacuum", "volume.vacuum", []field{{Name: "-volumeId"}, {Name: "-garbageThreshold", Label: "Minimum share of garbage", Value: "0.01"}}},
	"balance": {"Balance the servers", "volume.balance", nil},
	"backup":  {"Back up now", "cluster.backup", nil},
	"grow": {"Create volumes", "volume.grow", []field{{Name: "-count", Label: "How many", Value: "1"}, {Name: "-collection", Label: "Collection"},
		{Name: "-replication", Label: "Replication, such as 001 for two copies"}}},
	"move":           {"Move a copy", "volume.move", []field{{Name: "-volumeId"}, {Name: "-from", Label: "From"}, {Name: "-to", Label: "To"}}},
	"readonly":       {"Mark read-only", "volume.mark -readonly", named("")},
	"writable":       {"Mark writable", "volume.mark -writable", named("")},
	"replicate":      {"Create missing copies now", "volume.replicate", named("")},
	"check":          {"Compare the copies", "volume.check", named("")},
	"dropCollection": {"Delete the collection", "collection.delete", named("")},
	"drain":          {"Drain", "server.drain", named("")},
	"undrain":        {"Undo the drain", "server.drain -undo", named("")},
	"lead":           {"Transfer the leadership here", "cluster.transfer", named("")},

	"upgradeStore": {"Upgrade the metadata store", "store.upgrade", nil},

	"replicateAll":     {"Create all missing copies now", "volume.replicate", nil},
	"addCopies":        {"Add copies to data with one copy", "volume.copies -from=000", []field{replicationField}},
	"allCopies":        {"Change the copies of all volumes", "volume.copies", []field{replicationField}},
	"volumeCopies":     {"Change the copies", "volume.copies", []field{{Name: "-volumeId", Always: true}, replicationField}},
	"collectionCopies": {"Change the copies", "volume.copies", []field{{Name: "-collection", Always: true}, replicationField}},

	"volumeErasure":     {"Set erasure coding", "erasure.set", []field{{Name: "-volumeId", Always: true}, erasurePolicyField}},
	"collectionErasure": {"Set erasure coding", "erasure.set", []field{{Name: "-collection", Always: true}, erasurePolicyField}},

	"count":      {"Count files and bytes", "fs.du", named("")},
	"copies":     {"Set the copies of new files", "fs.configure -prefix=/", []field{{Name: "-collection"}, {Name: "-ttl"}, {Name: "-replication", Label: "Replication, such as 001 for two copies on two volume servers"}}},
	"rename":     {"Move", "fs.mv", named("", field{Name: "to", Label: "New path"})},
	"delete":     {"Delete", "fs.rm", named("")},
	"deleteTree": {"Delete with all contents", "fs.rm -r", named("")},

	"dropUser":     {"Delete a user", "user.delete", named("")},
	"dropGroup":    {"Delete a group", "group.delete", named("")},
	"disableKey":   {"Disable a key", "s3.key.disable", named("")},
	"enableKey":    {"Enable a key", "s3.key.disable -undo", named("")},
	"disableUser":  {"Disable a user", "user.disable", named("")},
	"enableUser":   {"Enable a user", "user.disable -undo", named("")},
	"dropPolicy":   {"Delete a policy", "policy.delete", named("")},
	"dropProvider": {"Delete a provider", "oidc.delete", named("")},
	"map": {"Add a mapping", "oidc.map", named("Provider", field{Name: "-group", Label: "Group at the provider"},
		field{Name: "-subject", Label: "Or a subject", Hint: "system:serviceaccount:reports:*"}, field{Name: "-to", Label: "Gets these groups", Required: true})},
	"unmap":   {"Delete a mapping", "oidc.unmap", named("", field{Name: "-group"}, field{Name: "-subject"})},
	"dropKey": {"Delete a key", "s3.key.delete", named("")},
}

// outcomes replace the output of the actions that change one record. The visitor returns to the list, which shows the change.
// dropUser has none, because its output lists the bucket policies that still name the user.
var outcomes = map[string]string{
	"disableUser": "The user was disabled.", "enableUser": "The user was enabled.",
	"dropKey": "The key was deleted.", "disableKey": "The key was disabled.", "enableKey": "The key was enabled.",
	"dropGroup": "The group was deleted.", "dropPolicy": "The policy was deleted.", "dropProvider": "The provider was deleted.",
	"map": "The mapping was saved.", "unmap": "The mapping was deleted.",
}

type form struct {
	Name, Title, Help string
	Fields            []field
}

// Target has the hidden fields. In a form a browser would change the line ends in the name of a file.
func (f form) Target() string {
	var pairs []string
	for _, one := range f.Fields {
		if one.Label == "" {
			pairs = append(pairs, one.Name, one.Value)
		}
	}
	return link("actions", pairs...)
}

// offer puts the form of an action on the page, with pairs of names and values. It returns the fields.
func (v *visit) offer(name string, pairs ...string) []field {
	a := actions[name]
	f := form{Name: name, Title: a.title, Fields: slices.Clone(a.fields)}
	f.Help = shell.Describe(a.command)
	for i := 0; i < len(pairs); i += 2 {
		f.Fields[slices.IndexFunc(f.Fields, func(x field) bool { return x.Name == pairs[i] })].Value = pairs[i+1]
	}
	v.Forms = append(v.Forms, f)
	return f.Fields
}

var escapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

// line returns the command with the values of its fields. No value can end a word or become a flag.
func (a *action) line(value func(name string) string) string {
	flags, args := a.command, ""
	for _, f := range a.fields {
		quoted := `"` + escapes.Replace(value(f.Name)) + `"`
		if !strings.HasPrefix(f.Name, "-") {
			args += " " + quoted
		} else if quoted != `""` || f.Always {
			flags += " " + f.Name + "=" + quoted
		}
	}
	return strings.TrimSuffix(flags+" --"+args, " --")
}

func (c *Console) shellConfig(out *job) shell.Config {
	return shell.Config{Client: c.cfg.Client, Trust: c.cfg.Trust, Out: out, Err: out, Secret: func() (*secret.Secret, error) {
		if c.cfg.Trust == nil {
			return nil, errNoSecret
		}
		return c.cfg.Trust.Secret(), nil
	}}
}
