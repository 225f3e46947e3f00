package access

import (
	"strings"
	"testing"
)

func TestSpacesAroundAnAccessKey(t *testing.T) {
	s, err := ReadIdentities(strings.NewReader(`{"identities": [{"name": "a", "credentials": [{"accessKey": " KEY\t", "secretKey": " secret "}]}]}`))
	if err != nil || s.keys["KEY"].secret != " secret " {
		t.Errorf("%+v, %v", s, err)
	}
}
