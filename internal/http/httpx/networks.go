package httpx

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"weed/internal/text/plaintext"
)

// Networks are ranges of IP addresses.
type Networks []netip.Prefix

// ParseNetworks reads IP addresses and CIDR ranges with commas or line ends between them, as -flag="$(cat FILE)" gives them.
func ParseNetworks(text string) (list Networks, err error) {
	lines := string(plaintext.Decode([]byte(text)))
	for item := range strings.FieldsFuncSeq(lines, func(r rune) bool { return r == ',' || r == '\n' }) {
		item = strings.TrimSpace(item)
		if item == "" {
			continue
		}
		if addr, err := netip.ParseAddr(item); err == nil {
			addr = addr.Unmap().WithZone("")
			list = append(list, netip.PrefixFrom(addr, addr.BitLen()))
			continue
		}
		p, err := netip.ParsePrefix(item)
		if err != nil {
			return nil, fmt.Errorf("%q is neither an IP address nor a range like 10.0.0.0/8", item)
		}
		if p.Addr().Is4In6() && p.Bits() >= 96 {
			p = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-96)
		}
		list = append(list, p.Masked())
	}
	return list, nil
}

// Contain reports whether addr is in one of the ranges.
func (n Networks) Contain(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	return slices.ContainsFunc(n, func(p netip.Prefix) bool { return p.Contains(addr) })
}
