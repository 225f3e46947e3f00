package core

import (
	"testing"

	"weed/storage"
)

func TestEachStoredCauseIsReportedAsItself(t *testing.T) {
	for cause := storage.CauseOperator; cause.String() != ""; cause <<= 1 {
		if got := readOnlyCauses(cause, false); got.String() != cause.String() {
			t.Errorf("%q is reported as %q", cause, got)
		}
	}
}
