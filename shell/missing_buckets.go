package shell

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"weed/internal/ops/gateway"
	"weed/internal/wire"
)

// bucketCheckTimeout bounds the search for missing buckets. Keys are also made while no gateway runs.
const bucketCheckTimeout = 2 * time.Second

// noteMissingBuckets says which buckets of some actions do not exist. That is no error, because a key may come before its bucket.
// The note goes to Err, because scripts evaluate Out.
func (e *Env) noteMissingBuckets(ctx context.Context, actions []string) {
	var buckets []string
	for _, action := range actions {
		_, scope, _ := strings.Cut(action, ":")
		if name, _, _ := strings.Cut(scope, "/"); name != "" && !strings.Contains(name, "*") && !slices.Contains(buckets, name) {
			buckets = append(buckets, name)
		}
	}
	if len(buckets) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, bucketCheckTimeout)
	defer cancel()
	overview, err := e.Client.Overview(ctx)
	running := overview.Running(wire.RoleGateway)
	switch {
	case err != nil || len(running) == 0: // the default address may belong to another cluster
		return
	case e.shell.findGateway != nil:
		e.shell.gateway = e.shell.findGateway(ctx)
	case e.shell.gateway == "": // as in the console
		e.shell.gateway = running[0]
	}
	s3, err := e.openGateway(ctx)
	if err != nil {
		return
	}
	for _, name := range buckets {
		if _, err := s3.Versioning(ctx, name); gateway.HasCode(err, "NoSuchBucket") {
			fmt.Fprintf(e.Err, "Note: there is no bucket %[1]s. Check the name, or create the bucket with %[2]s %[1]s.\n", name, e.advice.Name("s3.bucket.create"))
		}
	}
}
