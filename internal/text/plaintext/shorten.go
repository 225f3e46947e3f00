package plaintext

import "strings"

// Shorten returns a message of at most limit bytes. It drops whole sentences or clauses from the end, and marks the gap. Only a message
// without any such boundary is cut between words, or between characters.
func Shorten(message string, limit int) string {
	const gap = " …"
	if len(message) <= limit {
		return message
	}
	kept := message[:max(limit-len(gap), 0)]
	if end := strings.LastIndex(kept, ". "); end > len(kept)/2 {
		return kept[:end+1] + gap
	}
	end := max(strings.LastIndex(kept, "; "), strings.LastIndex(kept, ": "), strings.LastIndex(kept, ", "), strings.LastIndex(kept, ". "))
	if end <= 0 {
		end = strings.LastIndexByte(kept, ' ')
	}
	if end > 0 {
		kept = kept[:end]
	}
	return strings.ToValidUTF8(kept, "") + gap
}
