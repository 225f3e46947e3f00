package keyring

import (
	"fmt"
	"sync"

	"weed/s3/access"
	"weed/s3/s3err"
)

// MaxSessionPolicies bounds the stored policies that a session names, as in AWS.
const MaxSessionPolicies = 10

// AWSPolicies are the managed policies of AWS that guides attach. Each is stored when it is first attached.
var AWSPolicies = map[string]string{
	"AmazonS3FullAccess":     `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]}`,
	"AmazonS3ReadOnlyAccess": `{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["s3:Get*","s3:List*"],"Resource":"*"}]}`,
}

// NotOfAWS is the error for an ARN of AWS whose name a stored policy with another document has taken.
func NotOfAWS(name string) error {
	return fmt.Errorf("the stored policy %s is not the policy of AWS with that name: to use the stored policy, give arn:aws:iam::%s:policy/%[1]s", name, access.AccountNumber)
}

// hasOwnPolicy reports whether a policy with a name is stored, and is not one of AWSPolicies.
func (d *directory) hasOwnPolicy(name string) bool {
	record, stored := d.lookup(Policy.record(name))
	return stored && !new(entryOf(&record)).IsOfAWS()
}

// readAWSPolicies parses them once for all sessions.
var readAWSPolicies = sync.OnceValue(func() map[string]*access.Policy {
	all := map[string]*access.Policy{}
	for name, text := range AWSPolicies {
		all[name], _ = access.ReadUserPolicy([]byte(text)) // the texts are valid
	}
	return all
})

// A policyStamp tells a managed policy from all others that have had, or will have, its name.
type policyStamp struct {
	Suffix        string `json:"s,omitempty"`
	CreatedSecond int64  `json:"c,omitempty"` // 0 for a policy of AWS that is not stored
}

// stampPolicy returns the stamp of the policy that has a name now. found is false if there is none.
func (d *directory) stampPolicy(name string) (stamp policyStamp, found bool) {
	stamp.Suffix = d.traces.suffix(Policy.record(name))
	record, stored := d.lookup(Policy.record(name))
	if !stored {
		return stamp, AWSPolicies[name] != ""
	}
	stamp.CreatedSecond = record.Created.Unix()
	return stamp, record.Err == nil
}

// maxLifeSeconds is the longest life of a temporary key that release 0.3.0 has issued.
const maxLifeSeconds = 12 * 60 * 60

// namedPolicy returns the policy that a ticket names at an index, or errEnded.
func (d *directory) namedPolicy(t *ticket, i int) (*access.Policy, error) {
	name := t.Policies[i]
	now, found := d.stampPolicy(name)
	then := now
	if i < len(t.PolicyStamps) {
		then = t.PolicyStamps[i]
	} else if now.Suffix != "" && (now.CreatedSecond == 0 || now.CreatedSecond >= t.ExpiresSecond-maxLifeSeconds) {
		// Release 0.3.0 has issued the ticket, without stamps. A policy of this name was deleted, and that may have been the ticket's.
		return nil, errEnded
	}
	switch {
	case !found:
		return nil, s3err.InvalidToken.For("there is no policy %.100s", name)
	case then.Suffix != now.Suffix:
		return nil, errEnded
	case then.CreatedSecond == 0: // what is stored under this name later is another policy, or has the same text
		return readAWSPolicies()[name], nil
	case then.CreatedSecond != now.CreatedSecond:
		return nil, errEnded
	}
	record := d.record(Policy.record(name))
	e := entryOf(&record)
	if len(e.Policies) > 0 { // its other parts may deny something
		return nil, s3err.InvalidToken.For("the policy %.100s is stored in several parts, and so can't be a session policy", name)
	}
	return d.policy(&e)
}

// limits returns the session policies of a ticket, and the memory that those hold which no other session shares.
func (d *directory) limits(t *ticket) (all []*access.Policy, heldBytes int, err error) {
	if len(t.Policies) > MaxSessionPolicies {
		return nil, 0, s3err.InvalidToken.For("it names more than %d policies", MaxSessionPolicies)
	}
	if t.Policy != nil {
		p, err := access.ReadSessionPolicy(t.Policy)
		if err != nil {
			return nil, 0, err
		}
		all, heldBytes = append(all, p), p.Bytes()
	}
	for i := range t.Policies {
		p, err := d.namedPolicy(t, i)
		if err != nil {
			return nil, 0, err
		}
		all = append(all, p)
	}
	return all, heldBytes, nil
}
