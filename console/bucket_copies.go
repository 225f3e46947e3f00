package console

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"weed/client/filer"
	"weed/internal/blob"
	"weed/internal/cluster/problems"
	"weed/internal/wire"
)

// S3 has no setting for copies. They are a rule of the filer, which the console changes with the cluster's secret.

// copiesOptions has the usual replications, and the current one.
func copiesOptions(current string) options[string] {
	all := options[string]{{"The default of the cluster", ""}, {"1 copy (000)", "000"}, {"2 copies on different servers (001)", "001"},
		{"3 copies on different servers (002)", "002"}, {"2 copies in different racks (010)", "010"}, {"2 copies in different data centers (100)", "100"}}
	if !slices.ContainsFunc(all, func(o option[string]) bool { return o.value == current }) {
		all = append(all, option[string]{current, current})
	}
	return all
}

// ruleFor returns the rule that counts for a prefix: the longest one above it. Rules inherit nothing.
func ruleFor(rules []filer.Rule, prefix string) (longest filer.Rule) {
	for _, r := range rules {
		if strings.HasPrefix(prefix, r.Prefix) && len(r.Prefix) >= len(longest.Prefix) {
			longest = r
		}
	}
	return longest
}

// withRules calls use with the rules of the first filer, and with the rule that counts for the bucket.
func (p *place) withRules(use func(f *filer.Client, all filer.Rules, current filer.Rule) error) error {
	f, err := p.openFiler()
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	all, err := f.Rules(p.asking)
	if err != nil {
		return err
	}
	return use(f, all, ruleFor(all.Rules, bucketsDir+p.bucket+"/"))
}

func showBucketCopies(p *place, box *panel) error {
	return p.withRules(func(_ *filer.Client, _ filer.Rules, current filer.Rule) error {
		all := copiesOptions(current.Replication)
		box.Help = "This counts for new objects. Existing objects keep their copies until you change them under Volumes."
		box.Fields = []field{all.field("copies", "Copies of each object", slices.IndexFunc(all, func(o option[string]) bool { return o.value == current.Replication }))}
		return nil
	})
}

func saveBucketCopies(p *place) (text string, err error) {
	if _, err := p.s3.Head(p.asking, p.bucket, ""); err != nil { // a rule would outlive a typing error
		return "", err
	}
	err = p.withRules(func(f *filer.Client, all filer.Rules, current filer.Rule) error {
		replication, err := copiesOptions(current.Replication).chosen(p.visit, "copies")
		if err != nil {
			return err
		}
		servers := len(p.running(p.asking, wire.RoleVolume))
		if wanted, err := blob.ParsePlacement(replication); err == nil && wanted.Copies() > max(servers, 1) {
			return &refusal{http.StatusConflict, fmt.Sprintf("%d copies need as many volume servers, and the cluster has %d. Uploads would fail.", wanted.Copies(), servers)}
		}
		own := filer.Rule{Prefix: bucketsDir + p.bucket + "/", Collection: current.Collection, Replication: replication}
		all.Rules, all.Warnings = slices.DeleteFunc(all.Rules, func(r filer.Rule) bool { return r.Prefix == own.Prefix }), nil
		if wider := ruleFor(all.Rules, own.Prefix); wider.Collection != own.Collection || wider.Replication != own.Replication {
			all.Rules = append(all.Rules, own)
		}
		all, err = f.SetRules(p.asking, all)
		text = "The copies were saved."
		for _, w := range all.Warnings {
			text += " " + problems.Sentence(w)
		}
		return err
	})
	return text, err
}
