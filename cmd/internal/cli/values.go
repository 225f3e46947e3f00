package cli

import (
	"errors"
	"fmt"
	"math"
	"net"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"
)

// The checks below take the name of the flag and return an error that begins with it, spelled as typed.

// CheckPort refuses what is no port that others can be told.
func CheckPort(name string, port int) error {
	if port < 1 || port > math.MaxUint16 {
		return fmt.Errorf("-%s: %d is not a port: give 1 to 65535", name, port)
	}
	return nil
}

// PlainHost returns a host without the brackets that an IPv6 address has in front of a port, and an IP address in its
// usual form, since servers are told apart by their addresses.
func PlainHost(host string) string {
	if inner, ok := strings.CutPrefix(host, "["); ok && strings.HasSuffix(inner, "]") && strings.Contains(inner, ":") {
		host = strings.TrimSuffix(inner, "]")
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.String()
	}
	return host
}

// CheckHost refuses what is neither an IP address nor looks like a host name. With wildcard false, an
// address that means "all interfaces" is refused too, because nobody can connect to it.
func CheckHost(name, host string, wildcard bool) error {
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

// CheckHostPort refuses what is not host:port.
func CheckHostPort(name, address string) error {
	host, port, err := net.SplitHostPort(address)
	if err == nil {
		var number int
		if number, err = strconv.Atoi(port); err == nil {
			err = CheckPort(name, number)
		}
	}
	if err != nil {
		return fmt.Errorf("-%s: %q is not a host:port%s", name, address, hostPortHint(address))
	}
	return CheckHost(name, host, false)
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

// SplitList cuts a comma list, drops spaces around its items, and drops empty items.
func SplitList(text string) []string {
	var items []string
	for item := range strings.SplitSeq(text, ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

// ParseAddresses reads a comma list of host:port.
func ParseAddresses(name, text string) ([]string, error) {
	addresses := SplitList(text)
	for _, address := range addresses {
		if err := CheckHostPort(name, address); err != nil {
			return nil, err
		}
	}
	return addresses, nil
}

// ParseMasters reads the value of -master: a comma list of at least one host:port.
func ParseMasters(text string) ([]string, error) {
	masters, err := ParseAddresses("master", text)
	if err == nil && len(masters) == 0 {
		err = errors.New("-master: at least one master is needed")
	}
	return masters, err
}

// Seconds turns a number of seconds into a duration, and refuses less than one second or more than a day.
func Seconds(name string, n int) (time.Duration, error) {
	if n < 1 || n > 86400 {
		return 0, fmt.Errorf("-%s: %d is not a number of seconds from 1 to 86400", name, n)
	}
	return time.Duration(n) * time.Second, nil
}

// Megabytes turns a number of MiB into bytes, and refuses numbers outside of 1 to most.
func Megabytes(name string, n, most int) (int64, error) {
	if n < 1 || n > most {
		return 0, fmt.Errorf("-%s: %d is not a size in MB from 1 to %d", name, n, most)
	}
	return int64(n) << 20, nil
}

// Percent refuses what is not a share from 0 to below 100.
func Percent(name string, share float64) (float64, error) {
	if !(share >= 0 && share < 100) { // NaN too
		return 0, fmt.Errorf("-%s: %v is not a percentage from 0 to below 100", name, share)
	}
	return share, nil
}

// CheckLabel refuses a name of a data center or rack that would be ambiguous in lists and logs.
func CheckLabel(name, label string) error {
	if label == "" || len(label) > 128 || strings.ContainsAny(label, ",\"\\/ \t\r\n") {
		return fmt.Errorf("-%s: %q is not a name of 1 to 128 letters, digits, dots and dashes", name, label)
	}
	return nil
}

var plainWord = regexp.MustCompile(`^[\w./,:@+-]+$`)

// ForShell quotes a word if it needs that.
func ForShell(word string) string {
	if plainWord.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// ShownLine returns arguments as one types them, without their passwords.
func ShownLine(args []string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		arg = HidePasswordsOf(args, arg) // before quotes change its text
		if name, value, hasValue := strings.Cut(arg, "="); hasValue && strings.HasPrefix(arg, "-") {
			words[i] = ForShell(name) + "=" + ForShell(value)
		} else {
			words[i] = ForShell(arg)
		}
	}
	return strings.Join(words, " ")
}

// DefaultMaster is the address that tools and servers use without -master.
const DefaultMaster = "localhost:9333"

// MastersFlag adds -master. released is the name that the flag had in this command before, or "".
func MastersFlag(flags *pflag.FlagSet, list *string, released string) {
	flags.StringVar(list, "master", DefaultMaster, "A comma `list` of the masters, each as host:port. One master is enough.")
	Spelled.Set(flags, "master", released+" master")
}
