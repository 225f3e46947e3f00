package testcluster

import "strings"

// StartGateway starts an S3 gateway of its own for the masters that are there, with an empty -dir.
func (c *Cluster) StartGateway(flags ...string) *Server {
	c.t.Helper()
	var masters []string
	for _, m := range c.Masters {
		masters = append(masters, m.Addr)
	}
	return c.start(FreePlace(c.t), "s3", "-dir", append([]string{"-master=" + strings.Join(masters, ",")}, flags...))
}
