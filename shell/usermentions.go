package shell

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"time"

	"weed/internal/wire"
	"weed/s3/access"
)

// mentionsTimeout bounds the search through the policies of all buckets.
const mentionsTimeout = time.Minute

// bucketsNaming returns the buckets whose policies name a user. With an error, it returns those that it has found so far.
func (e *Env) bucketsNaming(ctx context.Context, user string) (names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, mentionsTimeout)
	defer cancel()
	o, err := e.Client.Overview(ctx)
	if err != nil {
		return nil, err
	}
	switch running := o.Running(wire.RoleGateway); {
	case len(running) == 0:
		if all, err := e.Client.Stores(ctx); err != nil || len(all.Stores) == 0 { // without a store there is no bucket
			return nil, err
		}
		return nil, errors.New("no S3 gateway is running")
	case e.shell.findGateway != nil:
		e.shell.gateway = e.shell.findGateway(ctx)
	case e.shell.gateway == "":
		e.shell.gateway = running[0]
	}
	buckets, err := e.s3Buckets(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := e.gatewayKeys(ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range buckets {
		var text []byte
		var policy *access.Policy
		err := e.sendGatewayAs(ctx, keys, "GET", "/"+url.PathEscape(b.Name)+"?policy", nil, &text)
		if err == nil {
			policy, err = access.ReadPolicy(text, b.Name)
		}
		if err != nil && !isCode(err, "NoSuchBucketPolicy") && !isCode(err, "NoSuchBucket") {
			return names, fmt.Errorf("%s: %w", b.Name, err)
		}
		if policy.Names(user) {
			names = append(names, b.Name)
		}
	}
	return names, nil
}
