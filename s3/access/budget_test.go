package access

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"weed/s3/request"
)

func TestMatchLikeRegexp(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	signs := [][2]string{{"a", "a"}, {"b", "b"}, {"*", ".*"}, {"?", "."}, {"\xff*", `\*`}, {"\xff?", `\?`}}
	for range 5000 {
		var pattern, expression, text string
		for range random.IntN(7) {
			sign := signs[random.IntN(len(signs))]
			pattern, expression = pattern+sign[0], expression+sign[1]
		}
		re := regexp.MustCompile("^" + expression + "$")
		for range 8 {
			if got := match(pattern, text, true); got != re.MatchString(text) {
				t.Fatalf("%q and %q: %v", pattern, text, got)
			}
			text += string("aab*?"[random.IntN(5)])
		}
	}
}

func ownPolicy(t *testing.T, statements ...string) *Policy {
	t.Helper()
	p, err := ReadUserPolicy([]byte(`{"Statement": [` + strings.Join(statements, ",") + `]}`))
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func repeated(item string, n int) string { return "[" + strings.Repeat(item+",", n-1) + item + "]" }

func TestLongPatternsAreCheap(t *testing.T) {
	long := strings.Repeat("a", 3900) + "b"
	for _, pattern := range []string{"*" + long, "*" + long + "*", "*?" + long} {
		who := root.Temporary(ownPolicy(t, `{"Effect": "Allow", "Action": "s3:*", "Resource": "*", "Condition": {"StringLike": {"aws:UserAgent": "`+pattern+`"}}}`))
		for end, want := range map[string]*statement{"b": nil, "a": beyondSession} {
			if d := Decide(who.For(typed{"aws:useragent": strings.Repeat("a", 60_000) + end}), nil, request.DeleteObject, Current, "b", "k"); d.by != want {
				t.Errorf("%.5s… and …%s: %s", pattern, end, d.Reason())
			}
		}
	}
}

// None of these Deny statements matches, but it is too expensive to find that out.
func TestExpensivePoliciesRefuse(t *testing.T) {
	marks := strings.Repeat("a?", 250) + "b"
	condition := func(operator, key, values string) string {
		return fmt.Sprintf(`"Resource": "*", "Condition": {%q: {%q: %s}}`, operator, key, values)
	}
	long := strings.Repeat("a", 60_000)
	facts := typed{"aws:useragent": long, "s3:requestobjecttagkeys": strings.Repeat("k\x00", 9000), "s3:object-lock-retain-until-date": long}
	for name, statement := range map[string]string{
		"marks":       condition("StringLike", "aws:UserAgent", `"*`+marks+`*"`),
		"ARN":         condition("ArnLike", "aws:UserAgent", `"*`+marks+`*"`),
		"many values": condition("StringLike", "aws:UserAgent", repeated(`"*b*"`, 2000)),
		"many tags":   condition("ForAnyValue:StringEquals", "s3:RequestObjectTagKeys", repeated(`"b"`, 2000)),
		"dates":       condition("DateEquals", "s3:object-lock-retain-until-date", repeated(`1`, 2000)),
		"variables":   condition("StringEquals", "aws:UserAgent", `"`+strings.Repeat("${aws:userid}", 1500)+`"`),
		"resources":   `"Resource": ` + repeated(`"arn:aws:s3:::photos/*`+marks+`*"`, 30),
	} {
		statement = `"Effect": "Deny", "Action": "s3:PutObject", ` + statement
		admin, _ := NewIdentity(strings.Repeat("n", 750), []string{"Admin"})
		own, _ := NewIdentity(admin.Name, []string{"Admin"}, ownPolicy(t, "{"+statement+"}"))
		key := strings.Repeat("a", 1000)
		for place, d := range map[string]Decision{
			"session": Decide(admin.Temporary(ownPolicy(t, "{"+statement+"}")).For(facts), nil, request.PutObject, Current, "photos", key),
			"user":    Decide(own.For(facts), nil, request.PutObject, Current, "photos", key),
			"bucket":  Decide(admin, policy(t, "{"+anyone+statement+"}").For(facts), request.PutObject, Current, "photos", key),
		} {
			if d.Allowed || !d.Denied() || !strings.Contains(d.Refusal(admin, request.PutObject, Current, "photos", key), "too much work") {
				t.Errorf("%s in the policy of a %s: %s", name, place, d.Reason())
			}
		}
	}
}

type counting struct {
	typed
	asked int
}

func (c *counting) Fact(key string) (string, bool) { c.asked++; return c.typed.Fact(key) }

func TestBatchEvaluatesSharedConditionsOnce(t *testing.T) {
	p := policy(t, `{"Effect": "Allow", `+anyone+`"Action": "s3:*", "Resource": "*", "Condition": {"StringLike": {"aws:UserAgent": "a*"}}}`,
		`{"Effect": "Deny", `+anyone+`"Action": "s3:DeleteObjectVersion", "Resource": "*", "Condition": {"StringEquals": {"s3:VersionId": "1"}}}`)
	who, facts := userNamed("al").ForMany(), &counting{typed: typed{"aws:useragent": "aws"}}
	for i := range 1000 {
		facts.typed["s3:versionid"] = fmt.Sprint(i % 2)
		if d := Decide(who.For(facts), p.For(facts), request.DeleteObject, History, "photos", fmt.Sprint(i)); d.Allowed != (i%2 == 0) {
			t.Fatalf("key %d: %s", i, d.Reason())
		}
	}
	if facts.asked != 1000+1 {
		t.Errorf("%d facts were read, want each version and one user agent", facts.asked)
	}
}

func TestBatchSharesNoFactOfAnOperation(t *testing.T) {
	p := policy(t, `{"Effect": "Allow", `+anyone+`"Action": "s3:*", "Resource": "*", "Condition": {"StringLike": {"s3:prefix": "a*"}}}`)
	who := userNamed("al").ForMany()
	for _, facts := range []typed{{"s3:prefix": "a"}, {}} {
		if d := Decide(who.For(facts), p.For(facts), request.DeleteObject, History, "photos", "k"); d.Allowed != (len(facts) > 0) {
			t.Errorf("%v: %s", facts, d.Reason())
		}
	}
}

func TestBatchHasOneBudget(t *testing.T) {
	allowed := func(pattern string, patterns int, key string) (n int) {
		who := root.Temporary(ownPolicy(t, `{"Effect": "Allow", "Action": "s3:*", "NotResource": `+repeated(`"arn:aws:s3:::*`+pattern+`*"`, patterns)+`}`)).ForMany()
		for range 1000 {
			if Allowed(who, nil, request.DeleteObject, "photos", key) {
				n++
			}
		}
		return n
	}
	if n := allowed(strings.Repeat("a?", 250)+"b", 6, strings.Repeat("a", 1000)); n == 0 || n > 50 {
		t.Errorf("%d expensive keys were judged", n)
	}
	if n := allowed("/private/", 200, strings.Repeat("some/dir/", 20)); n != 1000 {
		t.Errorf("only %d keys were judged with a large but ordinary policy", n)
	}
}

func TestBytesCoverTheHeap(t *testing.T) {
	const allow = `{"Effect":"Allow","Action":"*","Resource":`
	for _, statements := range []string{
		repeated(allow+`"*"}`, 80),
		allow + repeated(`"*"`, 1000) + `}`,
		allow + `"*","Condition":{"StringLike":{"aws:referer":` + repeated("1", 2000) + `}}}`,
		allow + `"*","Condition":{"StringLike":{"aws:referer":"` + strings.Repeat("${*}", 1000) + `"}}}`,
	} {
		var before, after runtime.MemStats
		var held [50]*Policy
		runtime.GC()
		runtime.ReadMemStats(&before)
		for i := range held {
			held[i], _ = ReadUserPolicy([]byte(`{"Statement":` + statements + `}`))
		}
		runtime.GC()
		runtime.ReadMemStats(&after)
		if heap := (int(after.HeapAlloc) - int(before.HeapAlloc)) / len(held); held[0].Bytes() < heap*9/10 {
			t.Errorf("%.80s: %d bytes are counted, and %d are held", statements, held[0].Bytes(), heap)
		}
		runtime.KeepAlive(&held)
	}
}
