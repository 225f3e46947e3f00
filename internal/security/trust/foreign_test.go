package trust

import (
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"weed/internal/blob"
	"weed/internal/security/auth"
	"weed/internal/security/secret"
)

func TestForeignTokens(t *testing.T) {
	known := New(secret.New(), Required)
	known.Accept(ForeignKeys{WriteBlobs: "w", WriteFiles: "w", ReadFiles: "r"})
	type said = jwt.MapClaims
	sign := func(key string, c said) string {
		token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, c).SignedString([]byte(key))
		if err != nil {
			t.Fatal(err)
		}
		return token
	}
	fid, now := blob.FileID{Volume: 3, Key: 9, Cookie: 7}, time.Now().Unix()
	good := said{"fid": fid.String(), "exp": now + 600}
	unsigned, _ := jwt.NewWithClaims(jwt.SigningMethodNone, good).SignedString(jwt.UnsafeAllowNoneSignatureType)
	for name, token := range map[string]string{
		"good": sign("w", good), "none": unsigned, "another key": sign("r", good), "no fid": sign("w", said{}),
		"another volume": sign("w", said{"fid": "4,0900000007"}),
		"expired":        sign("w", said{"fid": fid.String(), "exp": now - 600}),
		"future":         sign("w", said{"fid": fid.String(), "nbf": now + 600}),
	} {
		if _, err := known.Check(Write, token, fid); (err == nil) != (name == "good") {
			t.Errorf("%s: %v", name, err)
		}
		for _, use := range []Use{Read, Manifest} {
			if _, err := known.Check(use, token, fid); err == nil {
				t.Errorf("%s is good for use %d", name, use)
			}
		}
	}
	for i, c := range []struct {
		token, method string
		right         auth.Right
		path          string
		want          bool
	}{
		{sign("w", said{}), "PUT", auth.Write, "/a", true}, {sign("r", said{}), "GET", auth.Read, "/a", true},
		{sign("r", said{}), "PUT", auth.Write, "/a", false}, {sign("w", said{}), "POST", auth.Administer, "", false},
		{sign("w", good), "PUT", auth.Write, "/a", false},
		{sign("w", said{"allowed_prefixes": []string{"/a"}}), "PUT", auth.Write, "/a/b", true},
		{sign("w", said{"allowed_prefixes": []string{"/a"}}), "PUT", auth.Write, "/ab", false},
		{sign("w", said{"read_prefixes": []string{"/a"}}), "PUT", auth.Write, "/a", false},
		{sign("w", said{"allowed_methods": []string{"PUT"}}), "DELETE", auth.Write, "/a", false},
	} {
		user, err := known.FilerUser(c.token, c.method)
		if got := err == nil && user.May(c.right, c.path); got != c.want {
			t.Errorf("case %d: %v, %v", i, got, err)
		}
	}
}
