package filer

import (
	"fmt"
	"strings"
	"syscall"
	"testing"

	"weed/filer/store"
)

// TestFullStoreSaysSo: a store whose disk is full is not one that does not answer.
func TestFullStoreSaysSo(t *testing.T) {
	x := start(t)
	x.store.Fail(fmt.Errorf("%w: write the log: %w", store.ErrUnavailable, syscall.ENOSPC))
	if got := x.want(507, "GET", "/a", ""); !strings.Contains(got.body, "(-dir) is full") {
		t.Error(got.body)
	}
	x.store.Fail(nil)
}
