package xmlbody

import (
	"io"
	"slices"
	"strconv"
	"strings"

	"weed/internal/bucket/events"
	"weed/s3/s3err"
)

// ReadNotification reads NotificationConfiguration. An empty one has no rules.
func ReadNotification(r io.Reader) (rules events.Rules, _ error) {
	root, err := decode(r, config("NotificationConfiguration"))
	if err != nil {
		return nil, err
	}
	known, lists := fields{"EventBridgeConfiguration": notImplemented}, []string{}
	for _, form := range []events.Form{events.Queue, events.Topic, events.Lambda} {
		lists = append(lists, string(form)+"Configuration")
		known[string(form)+"Configuration"] = func(e *element) error {
			rule, err := readEventRule(e, form)
			rules = append(rules, rule)
			return err
		}
	}
	if err := root.each(known, lists...); err != nil {
		return nil, err
	}
	for i, n := 0, 1; i < min(len(rules), events.MaxRules); i++ { // S3 gives a rule an Id if it has none
		for ; rules[i].ID == ""; n++ {
			if id := "rule-" + strconv.Itoa(n); !slices.ContainsFunc(rules, func(r events.Rule) bool { return r.ID == id }) {
				rules[i].ID = id
			}
		}
	}
	if err := rules.Check(); err != nil {
		return nil, s3err.InvalidArgument.Because("%v", err)
	}
	return rules, nil
}

func readEventRule(e *element, form events.Form) (events.Rule, error) {
	r := events.Rule{Form: form}
	filters := map[string]*string{"prefix": &r.Prefix, "suffix": &r.Suffix}
	readFilterRule := func(e *element) error {
		var name, value string
		if err := e.each(fields{"Name": text(&name), "Value": exact(&value)}); err != nil {
			return err
		}
		to := filters[strings.ToLower(name)]
		if to == nil {
			return s3err.InvalidArgument.Because("A filter has at most one rule with the name prefix, and one with the name suffix.")
		}
		*to, filters[strings.ToLower(name)] = value, nil
		return nil
	}
	err := e.each(fields{
		"Id": exact(&r.ID), string(form): text(&r.ARN),
		"Event": func(e *element) error {
			r.Events = append(r.Events, "")
			return text(&r.Events[len(r.Events)-1])(e)
		},
		"Filter": func(e *element) error {
			return e.each(fields{"S3Key": func(e *element) error { return e.each(fields{"FilterRule": readFilterRule}, "FilterRule") }})
		},
	}, "Event")
	return r, err
}

// AppendNotification appends NotificationConfiguration.
func AppendNotification(dst []byte, rules events.Rules) []byte {
	w := root(dst, "NotificationConfiguration")
	for i := range rules {
		r := &rules[i]
		w.open(string(r.Form) + "Configuration")
		w.str("Id", r.ID)
		w.str(string(r.Form), r.ARN)
		for _, selector := range r.Events {
			w.str("Event", selector)
		}
		if r.Prefix != "" || r.Suffix != "" {
			w.open("Filter")
			w.open("S3Key")
			w.filterRule("prefix", r.Prefix)
			w.filterRule("suffix", r.Suffix)
			w.close("S3Key")
			w.close("Filter")
		}
		w.close(string(r.Form) + "Configuration")
	}
	w.close("NotificationConfiguration")
	return w.text
}

func (w *writer) filterRule(name, value string) {
	if value != "" {
		w.open("FilterRule")
		w.str("Name", name)
		w.str("Value", value)
		w.close("FilterRule")
	}
}
