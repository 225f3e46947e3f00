package seaweed

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"weed/internal/text/jsonfile"
	"weed/internal/text/plaintext"
	"weed/internal/text/unpack"
)

// iamDir is where a filer keeps the users of S3. Its files have their secret keys, so they do not come into the tree.
const iamDir = "/etc/iam"

// A file may have far more values than the users have for whom the masters have space. The keys of a user are at the fourth level.
const iamDepth, maxIAMValues = 4, 250_000

// IAM are users, groups and policies.
type IAM struct {
	Identities, Groups []Holder
	Policies           map[string]json.RawMessage // documents by name
}

// A Holder is a user or a group. Files have the names of fields in two forms.
type Holder struct {
	Name             string
	Disabled         bool
	Actions, Members []string
	PolicyNames      []string
	PolicyNamesToo   []string `json:"policy_names"`
	Credentials      []Credential
}

// A Credential is a key.
type Credential struct {
	AccessKey, SecretKey, Status string
	AccessKeyToo                 string `json:"access_key"`
	SecretKeyToo                 string `json:"secret_key"`
}

// ReadIAM reads the file of -s3.config, or those of Report.IAM, by their paths. The fields that end in Too are empty afterwards.
func ReadIAM(files map[string][]byte) (*IAM, error) {
	all := &IAM{Policies: map[string]json.RawMessage{}}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text := plaintext.Decode(files[name])
		if err := unpack.CheckJSON(text, iamDepth, maxIAMValues); err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", name, err))
		} else if !all.read(name, text) { // the parser's own words may quote a key
			errs = append(errs, fmt.Errorf("%s has no users, groups or policies that can be read", name), jsonfile.Check(text))
		}
	}
	for _, holders := range [][]Holder{all.Identities, all.Groups} {
		for i := range holders {
			h := &holders[i]
			h.PolicyNames, h.PolicyNamesToo = append(h.PolicyNames, h.PolicyNamesToo...), nil
			for j, c := range h.Credentials {
				accessKey := strings.TrimSpace(cmp.Or(c.AccessKey, c.AccessKeyToo)) // as a gateway reads the same file
				h.Credentials[j] = Credential{AccessKey: accessKey, SecretKey: cmp.Or(c.SecretKey, c.SecretKeyToo), Status: c.Status}
			}
		}
	}
	return all, errors.Join(errs...)
}

func (all *IAM) read(name string, text []byte) (ok bool) {
	var file struct {
		Holder
		Identities, Groups []Holder
		Policies           json.RawMessage
	}
	if json.Unmarshal(text, &file) != nil {
		return false
	}
	switch path.Dir(name) {
	case iamDir + "/identities":
		all.Identities = append(all.Identities, file.Holder)
	case iamDir + "/groups":
		all.Groups = append(all.Groups, file.Holder)
	case iamDir + "/policies":
		all.Policies[strings.TrimSuffix(path.Base(name), ".json")] = text
	default:
		all.Identities, all.Groups = append(all.Identities, file.Identities...), append(all.Groups, file.Groups...)
		var listed []struct{ Name, Content string }
		if file.Policies != nil && json.Unmarshal(file.Policies, &listed) != nil {
			return json.Unmarshal(file.Policies, &all.Policies) == nil
		}
		for _, p := range listed {
			all.Policies[p.Name] = []byte(p.Content)
		}
		return file.Identities != nil || file.Policies != nil
	}
	return true
}
