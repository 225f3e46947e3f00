// Package consul keeps servers on record with an agent of Consul, where other programs find them: by DNS, or through a
// template that configures a proxy. The agent checks each of them over HTTP, and leaves out those that are not ready.
//
// A server is on record while Announce runs. When the agent has forgotten it, after a restart say, it is told again.
package consul

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/consul/api"

	"weed/internal/task/outage"
)

// A Service is a server that others shall find.
type Service struct {
	Name    string   // such as weed-volume
	Address string   // host:port
	Ready   string   // the path that answers 200 while the server can take requests
	TLS     bool     // it serves HTTPS
	Tags    []string // in any order
	// Leads, if there is one, reports whether the server has the tag "leader" as well.
	Leads func() bool
}

const (
	// lookEvery is how soon others learn of a new leader.
	lookEvery = time.Second
	// askEvery is how soon an agent that has forgotten a server is told of it again.
	askEvery = 10 * time.Second
	// callTimeout bounds a call to the agent, which is near as a rule.
	callTimeout = 5 * time.Second
	// checkEvery and checkTimeout are for the agent. A server that fails is left out that soon.
	checkEvery, checkTimeout = "2s", "2s"
	// forgetAfter removes a server that ended without saying so and did not come back.
	forgetAfter = "24h"
)

// An Agent is one of Consul's.
type Agent struct {
	client    *api.Client
	log       *slog.Logger
	silent    *outage.Outage
	look, ask time.Duration // lookEvery and askEvery, but for tests
}

// NewAgent returns the agent at an address, host:port or a URL. The token and the certificates come from Consul's usual
// environment variables, CONSUL_HTTP_TOKEN among them.
func NewAgent(address string, log *slog.Logger) (*Agent, error) {
	config := api.DefaultConfig()
	config.Address = address
	config.Transport.Proxy = nil // it is on this machine
	client, err := api.NewClient(config)
	if err != nil {
		return nil, err
	}
	return &Agent{client: client, log: log, look: lookEvery, ask: askEvery,
		silent: outage.New(log, outage.Grace, "the Consul agent has not registered this server", "the Consul agent has registered this server")}, nil
}

// Announce keeps services on record until ctx ends, and takes them out then.
func (a *Agent) Announce(ctx context.Context, services ...Service) {
	var all sync.WaitGroup
	for i := range services {
		all.Go(func() { a.announce(ctx, &services[i]) })
	}
	all.Wait()
}

func (a *Agent) announce(ctx context.Context, s *Service) {
	look := time.NewTicker(a.look)
	defer look.Stop()
	var led bool
	var asked time.Time
	for {
		leads := s.Leads != nil && s.Leads()
		if leads != led || time.Since(asked) >= a.ask {
			err := a.record(ctx, s, leads)
			a.silent.Note(err, "service", s.id())
			if asked = time.Now(); err == nil {
				led = leads
			}
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			a.remove(context.WithoutCancel(ctx), s)
			return
		}
	}
}

// id tells this server from others of its name, also where one agent has several.
func (s *Service) id() string { return s.Name + "-" + s.Address }

// record tells the agent of a service unless it knows.
func (a *Agent) record(ctx context.Context, s *Service, leads bool) error {
	wanted, err := s.registration(leads)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	known, _, err := a.client.Agent().Service(s.id(), (&api.QueryOptions{}).WithContext(ctx))
	var refusal api.StatusError
	switch {
	case err == nil && known.Address == wanted.Address && known.Port == wanted.Port && slices.Equal(known.Tags, wanted.Tags):
		return nil
	case err != nil && (!errors.As(err, &refusal) || refusal.Code != http.StatusNotFound):
		return err
	}
	return a.client.Agent().ServiceRegisterOpts(wanted, api.ServiceRegisterOpts{}.WithContext(ctx))
}

func (s *Service) registration(leads bool) (*api.AgentServiceRegistration, error) {
	host, port, err := net.SplitHostPort(s.Address)
	if err != nil {
		return nil, err
	}
	number, err := strconv.Atoi(port)
	if err != nil {
		return nil, err
	}
	scheme := "http"
	if s.TLS {
		scheme = "https"
	}
	tags := append([]string{scheme}, s.Tags...)
	if leads {
		tags = append(tags, "leader")
	}
	return &api.AgentServiceRegistration{
		ID: s.id(), Name: s.Name, Address: host, Port: number, Tags: tags,
		Check: &api.AgentServiceCheck{
			Name: s.Name + " is ready", HTTP: fmt.Sprintf("%s://%s%s", scheme, s.Address, s.Ready), Interval: checkEvery, Timeout: checkTimeout,
			TLSSkipVerify:                  true, // the certificate is for the name that clients use
			DeregisterCriticalServiceAfter: forgetAfter,
		},
	}, nil
}

// remove takes a service out, so that nobody waits for the next check to find out.
func (a *Agent) remove(ctx context.Context, s *Service) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	if err := a.client.Agent().ServiceDeregisterOpts(s.id(), (&api.QueryOptions{}).WithContext(ctx)); err != nil {
		a.log.Warn("the Consul agent still lists a server that is stopping", "service", s.id(), "error", err)
	}
}
