package amount

import (
	"math"
	"regexp"
	"strconv"
	"strings"
)

var sizeText = regexp.MustCompile(`^(\d+(?:\.\d+)?) ?(?:([KMGTP])(I)?)?B?$`)

// ParseBytes reads bytes. KB is 1,000 bytes, and KiB is 1,024.
func ParseBytes(text string) (bytes uint64, ok bool) {
	m := sizeText.FindStringSubmatch(strings.ToUpper(text))
	if m == nil {
		return 0, false
	}
	n, err := strconv.ParseFloat(m[1], 64)
	if base := 1000.0; m[2] != "" {
		if m[3] != "" {
			base = 1024
		}
		n *= math.Pow(base, float64(strings.Index("KMGTP", m[2])+1))
	}
	return uint64(math.Ceil(n)), err == nil && n < 1<<62
}
