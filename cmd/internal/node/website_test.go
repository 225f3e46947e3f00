package node

import (
	"crypto/tls"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestWebsiteFlags(t *testing.T) {
	ofS3 := &tls.Config{}
	for _, c := range []struct {
		args, host, fault string
		port              int
	}{
		{args: "--s3"},
		{args: "--s3.website.port=81"},
		{args: "--s3 --s3.website.port=81 --s3.ip.bind=127.0.0.2 --s3.website.domainName=Sites.Test.", port: 81, host: "127.0.0.2"},
		{args: "--s3 --s3.website.port=81 --s3.ip.bind=127.0.0.2 --s3.website.ip.bind=127.0.0.3 --s3.website.domainName=sites.test", port: 81, host: "127.0.0.3"},
		{args: "--s3 --s3.website.domainName=sites.test", fault: "without -s3.website.port"},
		{args: "--s3 --s3.website.port=81 --s3.website.cert=none.crt --s3.website.key=none.key", port: 81, fault: "-s3.website.cert"},
	} {
		var f s3Flags
		flags := pflag.NewFlagSet("server", pflag.ContinueOnError)
		f.register(flags, "s3.")
		if err := flags.Parse(strings.Fields(c.args)); err != nil {
			t.Fatal(err)
		}
		flag := flags.Lookup("s3.website.port")
		if port, host := PortOf(flags, flag), HostOf(flags, flag); port != c.port || host != c.host {
			t.Errorf("%s: the start checks %s:%d", c.args, host, port)
		}
		switch cfg, err := f.website.parse(f.bind, ofS3, new(reloader)); {
		case (err != nil) != (c.fault != "") || err != nil && !strings.Contains(err.Error(), c.fault):
			t.Errorf("%s: %v, want %q", c.args, err, c.fault)
		case c.host != "" && (cfg.Bind != c.host+":81" || cfg.TLS != ofS3 || !slices.Equal(cfg.Domains, []string{"sites.test", "localhost"})):
			t.Errorf("%s: %+v", c.args, cfg)
		}
	}
}
