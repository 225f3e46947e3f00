//go:build integration

package miniotest

import (
	"strings"
	"testing"
)

func TestServerEncryptsWithItsKMS(t *testing.T) {
	s := Start(t)
	s.MC("mb", Alias+"/photos")
	s.MC("cp", "--enc-kms", Alias+"/photos="+KMSKey, s.File("hello"), Alias+"/photos/a")
	if out := s.MC("stat", Alias+"/photos/a"); !strings.Contains(out, "SSE-KMS") {
		t.Errorf("the object is not encrypted:\n%s", out)
	}
}
