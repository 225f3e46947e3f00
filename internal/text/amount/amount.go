// Package amount writes numbers, sizes and ages for people.
package amount

import (
	"fmt"
	"strconv"
	"time"
)

// Number has commas between the thousands.
func Number[N int | uint64](n N) string {
	text := strconv.FormatUint(uint64(n), 10)
	for i := len(text) - 3; i > 0; i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}

// Of returns a number with a noun, such as "3 volumes".
func Of[N int | uint64](n N, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return Number(n) + " " + noun
}

// Bytes returns a size such as "1.5 GiB".
func Bytes(bytes uint64) string {
	text := fmt.Sprintf("%d B", bytes)
	for i, n := 0, float64(bytes)/1024; n >= 1; i, n = i+1, n/1024 {
		text = fmt.Sprintf("%.1f %ciB", n, "KMGTPE"[i])
	}
	return text
}

// Age returns a time in the largest unit that fits twice.
func Age(age time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case age >= 2*day:
		return fmt.Sprintf("%d days", age/day)
	case age >= 2*time.Hour:
		return fmt.Sprintf("%d hours", age/time.Hour)
	case age >= 2*time.Minute:
		return fmt.Sprintf("%d minutes", age/time.Minute)
	case age >= 2*time.Second:
		return fmt.Sprintf("%d seconds", age/time.Second)
	}
	return "a second"
}
