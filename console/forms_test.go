package console

import (
	"strings"
	"testing"
	"time"

	"weed/internal/text/amount"
	"weed/s3/keyring"
)

func TestInlinePoliciesOfOthersAreNotOffered(t *testing.T) {
	var all []*keyring.Entry
	for _, name := range []string{"shared", "user:star:p", "user:u1:p", "group:u1:p", "user:old:p"} {
		all = append(all, &keyring.Entry{Kind: keyring.Policy, Name: name})
	}
	for want, edited := range map[string]*keyring.Entry{
		"shared":                      {},
		"shared user:u1:p user:old:p": {Kind: keyring.User, Name: "u1", Policies: []string{"user:old:p"}}, // so that it can be taken away
	} {
		var got []string
		for _, c := range policyChoices(all, edited) {
			got = append(got, c.Value)
		}
		if strings.Join(got, " ") != want {
			t.Errorf("offered %v, want %s", got, want)
		}
	}
}

func TestFormsOfCORSRules(t *testing.T) {
	const list = `[{"ID": "a", "AllowedOrigins": ["*"], "AllowedMethods": ["GET"], "AllowedHeaders": ["*"], "ExposeHeaders": ["ETag"], "MaxAgeSeconds": 5}]`
	for _, text := range []string{list, ` {"CORSRules": ` + list + `}`} {
		if rules, err := readCORS(text); err != nil || len(rules) != 1 || rules[0].AllowedMethods[0] != "GET" {
			t.Errorf("%s: %+v, %v", text, rules, err)
		}
	}
	for text, want := range map[string]string{
		`{}`:                        "CORSRules is missing",
		`{"CORSRules": {}}`:         "expected a list",
		`[{"AllowedOrigins": "*"}]`: "expected a list",
		`[{"AllowedOrigin": []}]`:   `did you mean "AllowedOrigins"?`,
		`[] x`:                      "invalid JSON",
	} {
		if _, err := readCORS(text); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestAgeOfABackup(t *testing.T) {
	for age, want := range map[time.Duration]string{
		-time.Second: "a second", 3968 * time.Millisecond: "3 seconds", 90 * time.Minute: "90 minutes", 25 * time.Hour: "25 hours", 100 * time.Hour: "4 days",
	} {
		if got := amount.Age(age); got != want {
			t.Errorf("%v: %s, want %s", age, got, want)
		}
	}
}
