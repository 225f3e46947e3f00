package webid

import (
	"crypto"
	"encoding/json"
	"errors"
	"slices"

	"github.com/go-jose/go-jose/v4"
)

// A keySet is a JSON Web Key Set. Keys that can't be read are ignored, as RFC 7517 asks: a provider may publish a kind that is new,
// or that only encrypts.
type keySet struct {
	Keys []json.RawMessage `json:"keys"`
}

// withoutUnknownKeys returns a key set with only the keys that can be read, and any other document unchanged.
func withoutUnknownKeys(document []byte) []byte {
	var set struct {
		keySet
		KeysURL string `json:"jwks_uri,omitempty"` // only the discovery document has it
	}
	if json.Unmarshal(document, &set) != nil || set.Keys == nil || set.KeysURL != "" {
		return document
	}
	set.Keys = slices.DeleteFunc(set.Keys, func(key json.RawMessage) bool { return json.Unmarshal(key, new(jose.JSONWebKey)) != nil })
	known, _ := json.Marshal(set) // all of it was JSON
	return known
}

func (p *Provider) publicKeys() (keys []crypto.PublicKey, err error) {
	var set keySet
	if err := json.Unmarshal(p.Keys, &set); err != nil || len(set.Keys) == 0 {
		return nil, errors.New(`the keys must be a JSON Web Key Set, such as {"keys": […]}`)
	}
	for _, text := range set.Keys {
		// The set is stored, so a secret is refused also in a kind of key that can't be read.
		var secrets struct{ D, K, Priv string }
		if json.Unmarshal(text, &secrets) != nil || secrets.D+secrets.K+secrets.Priv != "" {
			return nil, errors.New("the key set holds a private or a shared key: give only public keys")
		}
		if key := new(jose.JSONWebKey); json.Unmarshal(text, key) == nil && key.IsPublic() {
			keys = append(keys, key.Key)
		}
	}
	if keys == nil {
		return nil, errors.New("the key set has no key of the kinds RSA, P-256, P-384, P-521 or Ed25519")
	}
	return keys, nil
}
