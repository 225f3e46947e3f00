package cmd

import (
	"fmt"
	"math"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"time"
)

// The checks below take the name of the flag and return an error that begins with it, spelled as typed.

// checkPort refuses what is no port that others can be told.
func checkPort(name string, port int) error {
	if port < 1 || port > math.MaxUint16 {
		return fmt.Errorf("-%s: %d is not a port: give 1 to 65535", name, port)
	}
	return nil
}

// plainHost returns a host without the brackets that an IPv6 address has in front of a port, and an IP address in its
// usual form, since servers are told apart by their addresses.
func plainHost(host string) string {
	if inner, ok := strings.CutPrefix(host, "["); ok && strings.HasSuffix(inner, "]") && strings.Contains(inner, ":") {
		host = strings.TrimSuffix(inner, "]")
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.String()
	}
	return host
}

// checkHost refuses what is neither an IP address nor looks like a host name. With wildcard false, an
// address that means "all interfaces" is refused too, because nobody can connect to it.
func checkHost(name, host string, wildcard bool) error {
	if addr, err := netip.ParseAddr(host); err == nil {
		if addr.IsUnspecified() && !wildcard {
			return fmt.Errorf("-%s: %s is an address to listen on, not one to connect to: give it to -ip.bind", name, host)
		}
		return nil
	}
	if host == "" || len(host) > 253 || strings.ContainsAny(host, ":/ ,[]@?#%") {
		return fmt.Errorf("-%s: %q is neither an IP address nor a host name", name, host)
	}
	return nil
}

// checkHostPort refuses what is not host:port.
func checkHostPort(name, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err == nil {
		var number int
		if number, err = strconv.Atoi(port); err == nil {
			err = checkPort(name, number)
		}
	}
	if err != nil {
		return fmt.Errorf("-%s: %q is not a host:port%s", name, address, hostPortHint(address))
	}
	return checkHost(name, host, false)
}

// hostPortHint says what is wrong with an address that is no host:port, if it is a usual mistake.
func hostPortHint(address string) string {
	_, rest, isURL := strings.Cut(address, "://")
	ip, err := netip.ParseAddr(strings.Trim(address, "[]"))
	switch {
	case strings.ContainsAny(address, " \t"):
		return ": put commas between addresses"
	case isURL:
		host, _, _ := strings.Cut(rest, "/")
		return ": give " + host
	case err == nil && ip.Is6():
		if i := strings.LastIndexByte(address, ':'); strings.Contains(address[:i], "::") && len(address)-i > 4 {
			return fmt.Sprintf(": give [%s]%s", address[:i], address[i:])
		}
		return fmt.Sprintf(": give [%s]:port", ip)
	case !strings.Contains(address, ":"):
		return ": the port is missing"
	}
	return ""
}

// splitList cuts a comma list, drops spaces around its items, and drops empty items.
func splitList(text string) []string {
	var items []string
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// parseAddresses reads a comma list of host:port.
func parseAddresses(name, text string) ([]string, error) {
	addresses := splitList(text)
	for _, address := range addresses {
		if err := checkHostPort(name, address); err != nil {
			return nil, err
		}
	}
	return addresses, nil
}

// parseMasters reads a comma list of at least one host:port.
func parseMasters(name, text string) ([]string, error) {
	masters, err := parseAddresses(name, text)
	if err == nil && len(masters) == 0 {
		err = fmt.Errorf("-%s: at least one master is needed", name)
	}
	return masters, err
}

// seconds turns a number of seconds into a duration, and refuses less than one second or more than a day.
func seconds(name string, n int) (time.Duration, error) {
	if n < 1 || n > 86400 {
		return 0, fmt.Errorf("-%s: %d is not a number of seconds from 1 to 86400", name, n)
	}
	return time.Duration(n) * time.Second, nil
}

// megabytes turns a number of MiB into bytes, and refuses numbers outside of 1 to most.
func megabytes(name string, n, most int) (int64, error) {
	if n < 1 || n > most {
		return 0, fmt.Errorf("-%s: %d is not a size in MB from 1 to %d", name, n, most)
	}
	return int64(n) << 20, nil
}

// percent refuses what is not a share from 0 to below 100.
func percent(name string, share float64) (float64, error) {
	if !(share >= 0 && share < 100) { // NaN too
		return 0, fmt.Errorf("-%s: %v is not a percentage from 0 to below 100", name, share)
	}
	return share, nil
}

// checkLabel refuses a name of a data center or rack that would be ambiguous in lists and logs.
func checkLabel(name, label string) error {
	if label == "" || len(label) > 128 || strings.ContainsAny(label, ",\"\\/ \t\r\n") {
		return fmt.Errorf("-%s: %q is not a name of 1 to 128 letters, digits, dots and dashes", name, label)
	}
	return nil
}
