package config

import (
	"errors"
	"strconv"
	"strings"

	"weed/filer/objects"
	"weed/s3/access"
	"weed/s3/internal/arg"
	"weed/s3/internal/call"
	"weed/s3/internal/rights"
	"weed/s3/s3err"
	"weed/s3/xmlbody"
)

// explain says why a user may or may not do an action.
func (h *Handlers) explain(c *call.Request) error {
	who, err := h.userNamed(c.Params.Get("x-user"))
	if err != nil {
		return err
	}
	op, target, ok := access.OperationOf(c.Params.Get("x-action"))
	if !ok {
		return arg.Invalid("x-action", "No operation of this server needs that action. Give one like s3:GetObject.")
	}
	facts := map[string]string{"aws:currenttime": strconv.FormatInt(c.Now.Unix(), 10), "aws:epochtime": strconv.FormatInt(c.Now.Unix(), 10)}
	key := strings.Clone(c.Params.Get("x-key"))
	if strings.HasPrefix(string(op), "List") && key != "" {
		facts["s3:prefix"] = key
	} else {
		key = c.In.KeyFor(key)
	}
	for _, p := range c.Params {
		if condition, value, _ := strings.Cut(p.Value, "="); p.Name == "x-fact" {
			name, known := access.FactName(condition)
			if facts[name] = value; !known {
				return arg.Invalid("x-fact", "This server does not evaluate the condition key "+condition)
			}
		}
	}
	var version string
	var found *objects.Object
	if target == access.History {
		version = "any"
	} else if key != "" {
		if found, err = h.Buckets.Head(c.Ctx, c.Bucket, key); err != nil && !errors.Is(err, objects.ErrNoKey) {
			return err
		}
	}
	allowed, reason := rights.Explain(who, c.In, op, key, version, facts, found)
	return c.Reply.XML(xmlbody.AppendExplanation(nil, who.Name, allowed, reason))
}

// userNamed finds an identity by its name or by an access key.
func (h *Handlers) userNamed(name string) (*access.Identity, error) {
	if _, isKey := h.Keys.Secret(name); isKey {
		return h.Keys.Of(name), nil
	}
	if name == access.Anonymous {
		return h.Keys.Of(""), nil
	}
	if h.Named != nil {
		if who := h.Named(name); who != nil {
			return who, nil
		}
	}
	return nil, s3err.InvalidArgument.Because("No user has the name %.100q. If several keys have it, give the access key.", name)
}
