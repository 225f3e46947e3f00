package node

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/s3"
)

const websitePrefix = "website."

// websiteFlags are the flags of a gateway's port for websites.
type websiteFlags struct {
	prefix     string
	port       int
	bind       string
	domainName string
	cert, key  string
}

func (f *websiteFlags) register(flags *pflag.FlagSet, gatewayPrefix string) {
	f.prefix = gatewayPrefix + websitePrefix
	flags.IntVar(&f.port, f.prefix+"port", 0, "Serve buckets that have a website configuration on this `port`. By default, no websites are served.")
	flags.StringVar(&f.bind, f.prefix+"ip.bind", "", "The `address` on which websites are served. The default is the address of S3.")
	flags.StringVar(&f.domainName, f.prefix+"domainName", "", "A comma `list` of domains for websites. With sites.example.com, the host "+
		"blog.sites.example.com is the bucket blog. Any other host is the bucket of the same name.")
	flags.StringVar(&f.cert, f.prefix+"cert", "", "Serve websites over TLS with the certificate in this PEM `file`, which is reloaded "+
		"when it changes. The default is the certificate of S3.")
	flags.StringVar(&f.key, f.prefix+"key", "", "The `file` with the key of -"+f.prefix+"cert.")
}

// parse checks the flags. host and secure are the address and the TLS of the S3 port.
func (f *websiteFlags) parse(host string, secure *tls.Config, files *reloader) (cfg s3.WebsiteConfig, err error) {
	if f.port == 0 {
		if f.bind+f.domainName+f.cert+f.key != "" {
			err = fmt.Errorf("the flags for websites have no effect without -%sport: give a port, or leave them out", f.prefix)
		}
		return cfg, err
	}
	errs := []error{cli.CheckPort(f.prefix+"port", f.port)}
	if f.bind != "" {
		host = cli.PlainHost(f.bind)
		errs = append(errs, cli.CheckHost(f.prefix+"ip.bind", host, true))
	}
	cfg = s3.WebsiteConfig{Bind: net.JoinHostPort(host, strconv.Itoa(f.port)), TLS: secure}
	for _, name := range cli.SplitList(f.domainName) {
		errs = append(errs, cli.CheckHost(f.prefix+"domainName", name, false))
		cfg.Domains = append(cfg.Domains, strings.ToLower(strings.TrimSuffix(name, ".")))
	}
	cfg.Domains = append(cfg.Domains, "localhost") // browsers resolve its subdomains by themselves
	if f.cert+f.key != "" {                        // visitors have no client certificates
		if cfg.TLS, err = files.tlsConfig(serverFiles{cert: f.cert, key: f.key}); err != nil {
			errs = append(errs, cli.BadValue(f.prefix+"cert", err))
		}
	}
	return cfg, errors.Join(errs...)
}
