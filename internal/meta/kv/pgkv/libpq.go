package pgkv

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// The driver does not know all parameters of libpq. It would send the others to the server, which refuses them.

// fixedParams can have only the listed values, with which weed does what they ask.
var fixedParams = []struct {
	name, variable string
	values         []string
	why            string
}{
	{"gssencmode", "PGGSSENCMODE", []string{"disable", "prefer"}, "weed has no GSSAPI: use sslmode"},
	{"gssdelegation", "", []string{"0"}, "weed has no GSSAPI"},
	{"gsslib", "", nil, "weed has no GSSAPI"},
	{"sslcompression", "", []string{"0"}, "TLS has no compression here"},
	{"sslcrl", "PGSSLCRL", nil, "weed checks no lists of revoked certificates"},
	{"sslcrldir", "PGSSLCRLDIR", nil, "weed checks no lists of revoked certificates"},
	{"sslkeylogfile", "", nil, "weed logs no keys"},
	{"requiressl", "PGREQUIRESSL", []string{"0"}, "use sslmode=require"},
	{"requirepeer", "PGREQUIREPEER", nil, "weed does not check the user of the server's process"},
	{"load_balance_hosts", "", []string{"disable", "random"}, "weed always chooses the server that takes writes"},
	{"replication", "", []string{"0", "false", "off", "no"}, "weed needs an ordinary connection"},
	{"oauth_issuer", "", nil, "weed logs in with a password or a certificate"},
	{"oauth_client_id", "", nil, "weed logs in with a password or a certificate"},
}

// take removes a parameter from those for the server, and returns its value. variable may be "".
func take(conn *pgconn.Config, name, variable string) string {
	value, given := conn.RuntimeParams[name]
	delete(conn.RuntimeParams, name)
	if !given && variable != "" {
		return os.Getenv(variable)
	}
	return value
}

// applyClientParams honors the parameters that the driver lacks, or refuses them by name. No error quotes a value.
func applyClientParams(conn *pgconn.Config) error {
	for _, p := range fixedParams {
		if value := take(conn, p.name, p.variable); value != "" && !slices.Contains(p.values, value) {
			return fmt.Errorf("this value of %s is not supported: %s", p.name, p.why)
		}
	}
	if name := take(conn, "fallback_application_name", ""); conn.RuntimeParams["application_name"] == "" {
		conn.RuntimeParams["application_name"] = name
	}
	return errors.Join(applyKeepalives(conn), applyTLSVersions(conn), applyHostAddresses(conn))
}

func applyKeepalives(conn *pgconn.Config) error {
	given, numbers := false, map[string]int{"keepalives": 1}
	for _, name := range []string{"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count"} {
		if text := take(conn, name, ""); text != "" {
			n, err := strconv.ParseUint(text, 10, 15)
			if err != nil {
				return fmt.Errorf("%s must be a number from 0 to 32767", name)
			}
			given, numbers[name] = true, int(n)
		}
	}
	if given {
		conn.DialFunc = (&net.Dialer{KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{
			Enable: numbers["keepalives"] != 0, Count: numbers["keepalives_count"],
			Idle: time.Duration(numbers["keepalives_idle"]) * time.Second, Interval: time.Duration(numbers["keepalives_interval"]) * time.Second,
		}}).DialContext
	}
	return nil
}

var tlsVersions = map[string]uint16{"": 0, "tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}

func applyTLSVersions(conn *pgconn.Config) error {
	lowest, ok1 := tlsVersions[strings.ToLower(take(conn, "ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION"))]
	highest, ok2 := tlsVersions[strings.ToLower(take(conn, "ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION"))]
	if !ok1 || !ok2 || highest != 0 && highest < lowest {
		return errors.New("ssl_min_protocol_version and ssl_max_protocol_version must be a range from TLSv1 to TLSv1.3")
	}
	for _, server := range serversOf(conn) {
		if server.TLSConfig != nil {
			server.TLSConfig.MinVersion, server.TLSConfig.MaxVersion = lowest, highest
		}
	}
	return nil
}

// serversOf lists the attempts of a connection. With sslmode=prefer each host has two.
func serversOf(conn *pgconn.Config) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: conn.Host, Port: conn.Port, TLSConfig: conn.TLSConfig}}, conn.Fallbacks...)
}

// applyHostAddresses connects to the addresses of hostaddr. The names of host then serve only for certificates and the password file.
func applyHostAddresses(conn *pgconn.Config) error {
	list := take(conn, "hostaddr", "PGHOSTADDR")
	if list == "" {
		return nil
	}
	addresses := strings.Split(list, ",")
	servers := slices.CompactFunc(serversOf(conn), func(a, b *pgconn.FallbackConfig) bool { return a.Host == b.Host && a.Port == b.Port })
	if len(servers) != len(addresses) && len(servers) != 1 {
		return errors.New("hostaddr needs one address for each host")
	}
	byHost, lookup := map[string][]string{}, conn.LookupFunc
	for i, address := range addresses {
		if address == "" { // that host is looked up
			continue
		}
		if _, err := netip.ParseAddr(address); err != nil {
			return errors.New("hostaddr must be a comma list of IP addresses")
		}
		host := servers[min(i, len(servers)-1)].Host
		byHost[host] = append(byHost[host], address)
	}
	conn.LookupFunc = func(ctx context.Context, host string) ([]string, error) {
		if known := byHost[host]; known != nil {
			return known, nil
		}
		return lookup(ctx, host)
	}
	return nil
}

// withHostOfAddress makes hostaddr the host of a connection string that has none. The driver's default is a Unix socket, for which it
// would drop sslmode.
func withHostOfAddress(text string) string {
	conn, err := pgconn.ParseConfig(text)
	if err != nil || !strings.HasPrefix(conn.Host, "/") {
		return text
	}
	list := take(conn, "hostaddr", "PGHOSTADDR")
	switch isURL := strings.HasPrefix(text, "postgres://") || strings.HasPrefix(text, "postgresql://"); {
	case list == "":
		return text
	case !isURL:
		return text + " host=" + list
	case strings.Contains(text, "?"):
		return strings.TrimSuffix(text, "&") + "&host=" + list
	}
	return text + "?host=" + list
}
