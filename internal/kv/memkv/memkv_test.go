package memkv

import (
	"testing"

	"weed/internal/kv"
	"weed/internal/kv/kvtest"
)

func TestEngine(t *testing.T) { kvtest.Run(t, func(*testing.T) kv.Local { return New() }) }
