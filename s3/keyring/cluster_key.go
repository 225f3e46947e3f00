package keyring

import (
	"encoding/hex"
	"strings"

	"weed/internal/security/secret"
	"weed/s3/access"
)

// clusterKeyPrefix and the id of a secret are the access key of its ClusterKey.
const clusterKeyPrefix = "WEED-SECRET-"

// ClusterKey returns the key that the secret of a cluster stands for. It is stored nowhere, and may do everything, as the secret may.
// Tools sign with it when the masters keep no such key, because the gateways got theirs from a file or the environment.
func ClusterKey(s *secret.Secret) Key {
	return Key{AccessKey: clusterKeyPrefix + s.ID(), Secret: hex.EncodeToString(s.Key("s3 cluster key"))}
}

// clusterAdmin is the identity of every ClusterKey: the same as the first key has. The action is valid, so there is no error.
var clusterAdmin, _ = access.NewIdentity(access.Root, []string{"Admin"})

// clusterSecret returns the secret key if accessKey names the ClusterKey of an accepted secret.
func (r *Ring) clusterSecret(accessKey string) (secretKey string, found bool) {
	id, ok := strings.CutPrefix(accessKey, clusterKeyPrefix)
	if !ok || r.secret() == nil {
		return "", false
	}
	for _, s := range r.secret().All() {
		if s.ID() == id {
			return ClusterKey(s).Secret, true
		}
	}
	return "", false
}
