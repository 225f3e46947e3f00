package address

import (
	"errors"
	"net/netip"
	"regexp"
	"strconv"
	"strings"
)

// maxPublicBytes is what the masters can record, less a few bytes for a longer port.
const maxPublicBytes = 250

// Public is the address at which clients reach a volume server: [scheme://]host[:port][/path].
type Public struct {
	Scheme string // "http", "https", or "" for the scheme that the client uses anyway
	Host   string // an IPv6 address has no brackets
	Port   int    // 0 for the default of the scheme
	// Path is the prefix that a proxy removes. A final slash is kept, because some clients resolve a file id like a relative link.
	Path string
}

var (
	publicForm = regexp.MustCompile(`^(?:([A-Za-z]+)://)?(?:\[([\w:.%-]+)\]|([\pL\w.-]+))(?::(\d+))?(/.*)?$`)
	pathForm   = regexp.MustCompile(`^(/\.*[\w~-][\w.~-]*)*/?$`)
)

// ParsePublic reads a public address. An error says what is wrong with the text.
func ParsePublic(text string) (Public, error) {
	if len(text) > maxPublicBytes {
		return Public{}, errors.New("it has more than 250 bytes")
	}
	m := publicForm.FindStringSubmatch(text)
	if m == nil {
		return Public{}, errors.New("give [scheme://]host[:port][/path], such as files.example.com or https://files.example.com/weed01")
	}
	p := Public{Scheme: strings.ToLower(m[1]), Host: m[2] + m[3]}
	if m[5] != "/" {
		p.Path = m[5]
	}
	port, portErr := strconv.ParseUint(m[4], 10, 16)
	p.Port = int(port)
	ip, _ := netip.ParseAddr(m[2]) // the zero address is no IPv6 address
	switch {
	case p.Scheme != "" && p.Scheme != "http" && p.Scheme != "https":
		return Public{}, errors.New("the scheme must be http or https")
	case m[2] != "" && !ip.Is6():
		return Public{}, errors.New("only an IPv6 address has brackets")
	case m[3] != "" && m[4] == "" && strings.Trim(m[3], "0123456789") == "":
		return Public{}, errors.New("the host is missing")
	case m[4] != "" && (portErr != nil || port == 0):
		return Public{}, errors.New("the port must be from 1 to 65535")
	case !pathForm.MatchString(p.Path):
		return Public{}, errors.New("the path may only have names of letters, digits and - _ . ~ between single slashes")
	}
	return p, nil
}

// Authority returns the host with its port, as in a Host header.
func (p Public) Authority() string {
	text := p.Host
	if strings.Contains(text, ":") {
		text = "[" + text + "]"
	}
	if p.Port != 0 {
		text += ":" + strconv.Itoa(p.Port)
	}
	return text
}

func (p Public) String() string {
	if p.Scheme == "" {
		return p.Authority() + p.Path
	}
	return p.Scheme + "://" + p.Authority() + p.Path
}

// HasScheme reports whether a public address names its scheme.
func HasScheme(public string) bool { return strings.Contains(public, "://") }

// AppendBase appends the beginning of a URL at a public address. The caller adds a path that begins with a slash. scheme, such as
// "http://", is used if the address has none.
func AppendBase(b []byte, scheme, public string) []byte {
	if !HasScheme(public) {
		b = append(b, scheme...)
	}
	return append(b, strings.TrimSuffix(public, "/")...)
}

// Base is AppendBase for a string.
func Base(scheme, public string) string { return string(AppendBase(nil, scheme, public)) }
