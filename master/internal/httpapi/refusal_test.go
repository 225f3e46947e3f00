package httpapi

import (
	"testing"

	"weed/internal/wire"
)

// Older clients know only the words of a refusal.
func TestRefusalsKeepTheirWords(t *testing.T) {
	for _, row := range errorTable {
		row = errorTable.Explain(row.Kind)
		if row.Refusal == wire.RefusedLate || row.Refusal == wire.RefusedRestoring { // no release has sent their words without the kind
			continue
		}
		if byWords := wire.RefusalOf("", row.Text); row.Refusal != "" && byWords != row.Refusal {
			t.Errorf("older clients take %q for %q, not for %q", row.Text, byWords, row.Refusal)
		}
	}
}
