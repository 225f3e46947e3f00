package console

import (
	"fmt"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"weed/internal/secret"
	"weed/shell"
)

// An action is a command of the shell. Visitors fill in its fields, and can't choose the command: some read and write files of this
// machine.
type action struct {
	title, command string
	fields         []field
}

// A field is a flag if its name begins with a dash, else an argument. Without a label it is hidden.
type field struct {
	Name, Label, Value string
	Choices            []string
	Always             bool // the flag is given also when its value is empty
}

func named(label string, more ...field) []field {
	return append([]field{{Name: "name", Label: label}}, more...)
}

var actions = map[string]action{
	"vacuum":  {"Vacuum", "volume.vacuum", []field{{Name: "-volumeId"}, {Name: "-garbageThreshold", Label: "From this share of garbage on", Value: "0.01"}}},
	"balance": {"Balance the servers", "volume.balance", nil},
	"grow": {"Make volumes", "volume.grow", []field{{Name: "-count", Label: "How many", Value: "1"}, {Name: "-collection", Label: "Collection"},
		{Name: "-replication", Label: "Replication, such as 001 for two copies"}}},
	"move":           {"Move a copy", "volume.move", []field{{Name: "-volume"}, {Name: "-from", Label: "From"}, {Name: "-to", Label: "To"}}},
	"readonly":       {"Mark read-only", "volume.mark -readonly", named("")},
	"writable":       {"Mark writable", "volume.mark -writable", named("")},
	"replicate":      {"Make missing copies now", "volume.replicate", named("")},
	"check":          {"Compare the copies", "volume.check", named("")},
	"dropCollection": {"Delete the collection", "collection.delete", named("")},
	"drain":          {"Drain", "server.drain", named("")},
	"undrain":        {"Use again after a drain", "server.drain -undo", named("")},
	"lead":           {"Let it lead", "cluster.transfer", named("")},

	"replicateAll":     {"Make all missing copies now", "volume.replicate", nil},
	"addCopies":        {"Add copies to data that has one", "volume.copies -from=000", []field{replicationField}},
	"allCopies":        {"Change the copies of all volumes", "volume.copies", []field{replicationField}},
	"volumeCopies":     {"Change its copies", "volume.copies", []field{{Name: "-volume", Always: true}, replicationField}},
	"collectionCopies": {"Change its copies", "volume.copies", []field{{Name: "-collection", Always: true}, replicationField}},

	"makeBucket": {"Make a bucket", "s3.bucket.create", named("Name")},
	"dropBucket": {"Delete an empty bucket", "s3.bucket.delete", named("Name")},
	"count":      {"Count files and bytes", "fs.du", named("")},
	"copies":     {"Set the copies of new files", "fs.configure -prefix=/", []field{{Name: "-collection"}, {Name: "-ttl"}, {Name: "-replication", Label: "Replication, such as 001 for two copies on two volume servers"}}},
	"rename":     {"Move", "fs.mv", named("", field{Name: "to", Label: "New path"})},
	"delete":     {"Delete", "fs.rm", named("")},
	"deleteTree": {"Delete with all that is in it", "fs.rm -r", named("")},

	"setUser":    {"Make or change a user", "user.set", named("Name", field{Name: "-actions", Label: "Actions, such as Read:photos,List:photos; empty keeps them, and none takes all away"}, field{Name: "-groups", Label: "Groups"})},
	"dropUser":   {"Delete a user", "user.delete", named("Name")},
	"makeKey":    {"Make a key", "user.key", named("User")},
	"disableKey": {"Disable a key", "s3.key.disable", named("Access key")},
	"enableKey":  {"Enable a key", "s3.key.disable -undo", named("Access key")},
	"dropKey":    {"Delete a key", "s3.key.delete", named("Access key")},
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
		} else if f.Name == "-actions" && quoted == `"none"` {
			flags += " -actions="
		} else if quoted != `""` || f.Always {
			flags += " " + f.Name + "=" + quoted
		}
	}
	return strings.TrimSuffix(flags+" --"+args, " --")
}

func (c *Console) shellConfig(out *job) shell.Config {
	return shell.Config{Client: c.cfg.Client, Trust: c.cfg.Trust, Out: out, Err: out, Key: c.givenKey, Secret: func() (*secret.Secret, error) {
		if c.cfg.Trust == nil {
			return nil, &refusal{fasthttp.StatusConflict, `Users and keys need a secret: make one with "weed secret", and give it to all servers with -secretFile.`}
		}
		return c.cfg.Trust.Secret(), nil
	}}
}

func (v *visit) showUsers() error {
	v.Title, v.Section = "Users and keys", "Users"
	var out job
	for _, list := range [][2]string{{"Users", "user.list"}, {"\nGroups", "group.list"}, {"\nKeys", "s3.key.list"}} {
		fmt.Fprintln(&out, list[0])
		if err := shell.New(v.shellConfig(&out)).Run(v.asking, list[1]); err != nil {
			return err
		}
	}
	v.Text = string(out.output)
	for _, name := range []string{"setUser", "makeKey", "disableKey", "enableKey", "dropKey", "dropUser"} {
		v.offer(name)
	}
	return nil
}
