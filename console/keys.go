package console

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"weed/internal/http/httpx"
	"weed/internal/ops/gateway"
	"weed/s3/keyring"
	"weed/s3/request"
)

func showKeys(v *visit) error {
	v.showAccountTabs("Access keys")
	records, err := v.records()
	if err != nil {
		return err
	}
	keys, err := records.List(v.asking)
	if err != nil {
		return err
	}
	users, err := records.Entries(v.asking, keyring.User)
	if err != nil {
		return err
	}
	disabled := map[string]bool{}
	for _, u := range users {
		disabled[u.Name] = u.Disabled
	}
	var rows [][]cell
	for i := range keys {
		k := &keys[i]
		expires, toggle := cell{Text: "never", order: 1}, actionButton("Disable", "disableKey", k.AccessKey)
		if !k.Expires.IsZero() {
			expires = moment(k.Expires)
		}
		if k.Disabled {
			toggle = actionButton("Enable", "enableKey", k.AccessKey)
		}
		rights := listCell(k.Actions)
		if rights.Text == "" {
			rights = cell{Text: "the user's rights", Link: link("users", "q", k.Identity)}
		}
		if k.Narrowed {
			rights.Text += ", narrowed by a policy"
		}
		rows = append(rows, []cell{{Text: k.Identity}, {Text: k.AccessKey, Class: "code"}, rights,
			keyState(k, disabled[k.Identity]), expires, {Buttons: []button{toggle, actionButton("Delete", "dropKey", k.AccessKey)}}})
	}
	v.tabulate("key", rows, "Name", "Access key", "Rights", "State", "Expires", "Manage")
	v.Table.Caption += ". Temporary keys, and keys from a gateway's environment or configuration file, are not listed."
	v.Tools = []button{{Text: "Create key", Link: link("newkey")}}
	return nil
}

func keyState(k *keyring.Key, userDisabled bool) cell {
	switch {
	case k.Err != nil:
		return cell{Text: "sealed with another secret", Class: bad, Badge: true}
	case k.Expired():
		return cell{Text: "expired", Class: bad, Badge: true}
	case k.Disabled:
		return cell{Text: "disabled", Class: warning, Badge: true}
	case userDisabled:
		return cell{Text: "user disabled", Class: warning, Badge: true}
	}
	return cell{Text: "active", Class: good, Badge: true}
}

// keyRights are the actions of a new key. Those that end with a colon are given for each chosen bucket.
var keyRights = options[[]string]{
	{"Read and write", []string{"Read:", "List:", "Write:", "Tagging:"}},
	{"Read only", []string{"Read:", "List:"}},
	{"Write and delete, but not read", []string{"Write:"}},
	{"Read, write and change bucket settings", []string{"Admin:"}},
	{"Administrator of the whole cluster", []string{"Admin"}},
	{"The rights of the user with this name", nil},
}

var keyLives = options[time.Duration]{{"Never", 0}, {"1 hour", time.Hour}, {"1 day", day}, {"7 days", 7 * day}, {"30 days", 30 * day},
	{"90 days", 90 * day}, {"1 year", 365 * day}}

// allBuckets is a pattern. "Admin:*" is for all buckets, while "Admin" is for the cluster, too.
const allBuckets = "*"

func showNewKey(v *visit) error {
	v.Title, v.Section, v.Path = "Create a key", usersAndKeys, []cell{{Text: "Access keys", Link: link("keys")}}
	if _, err := v.records(); err != nil {
		return err
	}
	var page gateway.Buckets
	s3, err := v.openGateway()
	if err == nil {
		page, err = s3.Buckets(v.asking, "", "")
	}
	rights := 0
	if v.param("user") != "" {
		rights = len(keyRights) - 1
	}
	v.Panels = []panel{v.refill(panel{Name: "create", Title: "New access key", Button: "Create key", Help: "The next page shows the secret key once.", Fields: []field{
		{Name: "name", Label: "Name", Hint: "backup-job", Value: v.param("user"), Required: true}, keyRights.field("rights", "Rights", rights), bucketsField(&page),
		keyLives.field("expiry", "Expires after", 0), v.endpointField()}})}
	return err // the form works without the list of buckets, too
}

// bucketsField offers the first page of the buckets.
func bucketsField(page *gateway.Buckets) field {
	f := field{Name: "buckets", Label: "Buckets", Checks: []check{{Value: allBuckets, Label: "All buckets, also future ones"}}}
	for _, b := range page.List {
		f.Checks = append(f.Checks, check{Value: b.Name, Label: b.Name})
	}
	if page.Next != "" {
		f.Label = "The first " + number(len(page.List)).Text + " buckets. For other buckets, use weed key create"
	}
	return f
}

// chosenActions returns the actions that the form asks for.
func chosenActions(v *visit) (actions []string, err error) {
	rights, err := keyRights.chosen(v, "rights")
	buckets := v.params("buckets")
	switch perBucket := len(rights) > 0 && strings.HasSuffix(rights[0], ":"); {
	case err != nil:
		return nil, err
	case !perBucket && len(buckets) > 0: // the visitor expects a limit that the key would not have
		return nil, badInput("These rights can't be limited to buckets. Choose other rights, or no buckets.")
	case !perBucket:
		return rights, nil
	case len(buckets) == 0:
		return nil, badInput("Choose at least one bucket.")
	case slices.Contains(buckets, allBuckets):
		buckets = []string{allBuckets}
	}
	for _, bucket := range buckets {
		if bucket != allBuckets && request.CheckBucketName(bucket) != nil {
			return nil, badInput(fmt.Sprintf("%q is not the name of a bucket.", bucket))
		}
		for _, right := range rights {
			actions = append(actions, right+bucket)
		}
	}
	return actions, nil
}

func createKey(v *visit) error {
	records, err := v.records()
	if err != nil {
		return err
	}
	actions, err := chosenActions(v)
	if err != nil {
		return err
	}
	life, err := keyLives.chosen(v, "expiry")
	if err != nil {
		return err
	}
	endpoint, err := v.endpoint()
	if err != nil {
		return err
	}
	var expires time.Time
	if life > 0 {
		expires = time.Now().Add(life)
	}
	key, err := records.Issue(v.asking, strings.TrimSpace(v.param("name")), actions, expires)
	if err != nil {
		return notSaved("The key was not created", err)
	}
	httpx.Concerns(v.http, fmt.Sprintf("key %s for %s with %v", key.AccessKey, key.Identity, actions))
	return v.done(link("keys"), notice{Text: "The key was created. Copy the secret key now: the console does not show it again.", Snippets: clientSettings(&key, endpoint)})
}

func clientSettings(k *keyring.Key, endpoint *url.URL) []snippet {
	return []snippet{
		{"Access key", k.AccessKey},
		{"Secret key", k.Secret},
		{"aws", fmt.Sprintf("export AWS_ACCESS_KEY_ID=%s\nexport AWS_SECRET_ACCESS_KEY=%s\nexport AWS_ENDPOINT_URL='%s' AWS_DEFAULT_REGION=%s\naws s3 ls",
			k.AccessKey, k.Secret, endpoint, gateway.Region)},
		{"rclone", fmt.Sprintf("rclone config create weed s3 provider=Other endpoint='%s' access_key_id=%s secret_access_key=%s\nrclone lsd weed:", endpoint, k.AccessKey, k.Secret)},
		{"mc", fmt.Sprintf("mc alias set weed '%s' %s %s\nmc ls weed", endpoint, k.AccessKey, k.Secret)},
	}
}
