package memkv

import (
	"testing"

	"weed/internal/meta/kv"
	"weed/internal/meta/kv/kvtest"
)

func TestEngine(t *testing.T) { kvtest.Run(t, func(*testing.T) kv.Local { return New() }) }
