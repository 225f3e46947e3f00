package shell

import (
	"context"
	"errors"
	"fmt"
	"time"

	"weed/internal/ops/gateway"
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
	s3, err := e.openGateway(ctx)
	if err != nil {
		return nil, err
	}
	buckets, err := s3Buckets(ctx, s3)
	if err != nil {
		return nil, err
	}
	for _, b := range buckets {
		var policy *access.Policy
		text, err := s3.Policy(ctx, b.Name)
		if len(text) > 0 && err == nil {
			policy, err = access.ReadPolicy(text, b.Name)
		}
		if err != nil && !gateway.HasCode(err, "NoSuchBucket") {
			return names, fmt.Errorf("%s: %w", b.Name, err)
		}
		if policy.Names(user) {
			names = append(names, b.Name)
		}
	}
	return names, nil
}
