package node

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"

	"github.com/spf13/pflag"

	"weed/cmd/internal/cli"
	"weed/cmd/internal/consul"
	"weed/master"
	"weed/volume"
)

// consulFlag names an agent of Consul that shall know of the servers of this process.
type consulFlag struct{ address string }

func (f *consulFlag) register(flags *pflag.FlagSet) {
	flags.StringVar(&f.address, "consul", "", "Register this server with the Consul agent at this `host:port`, such as 127.0.0.1:8500. The service name is "+
		"weed-master, weed-volume, weed-filer or weed-s3. CONSUL_HTTP_TOKEN can hold a token.")
}

// The servers as Consul shall know them, each at the address that others are told.

func masterService(n node, m *master.Config) consul.Service {
	leads := new(atomic.Bool)
	m.OnLead = leads.Store
	return consul.Service{Name: "weed-master", Address: m.Address, Ready: "/readyz", TLS: n.tls["master"] != nil, Leads: leads.Load}
}

func volumeService(n node, v *volume.Config) consul.Service {
	return consul.Service{Name: "weed-volume", Address: v.URL, Ready: "/readyz", TLS: n.tls["volume"] != nil, Tags: []string{v.DataCenter, v.Rack}}
}

func filerService(n node, port int) consul.Service {
	return consul.Service{Name: "weed-filer", Address: n.advertise(port), Ready: "/readyz", TLS: n.tls["filer"] != nil}
}

func (f *s3Flags) service(n node) consul.Service {
	if ip, err := netip.ParseAddr(cli.PlainHost(f.bind)); err == nil && !ip.IsUnspecified() { // it has an address of its own
		n.ip = ip.String()
	}
	return consul.Service{Name: "weed-s3", Address: n.advertise(f.port), Ready: "/readyz", TLS: f.cert+n.flags.tls.cert != ""}
}

// announced has the agent know of services while run runs.
func (f *consulFlag) announced(run func(context.Context, *slog.Logger) error, services ...consul.Service) func(context.Context, *slog.Logger) error {
	if f.address == "" {
		return run
	}
	return func(ctx context.Context, logger *slog.Logger) error {
		agent, err := consul.NewAgent(f.address, logger)
		if err != nil {
			return cli.BadValue("consul", err)
		}
		listed, leave := context.WithCancel(ctx)
		var announcing sync.WaitGroup
		announcing.Go(func() { agent.Announce(listed, services...) })
		err = run(ctx, logger)
		leave()
		announcing.Wait()
		return err
	}
}
