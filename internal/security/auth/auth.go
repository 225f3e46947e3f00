// Package auth says who has sent a request, and what that sender may do.
//
// It owns the words that servers use for this, the credentials in an Authorization field, and the brake on wrong logins. It keeps
// no users: package s3/keyring has them, and package s3/access reads their rights.
package auth

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"strings"
)

// A Right is something that a request needs. Rights in buckets are those of package s3/access.
type Right uint8

// Rights in the cluster, and rights at a path of the filer.
const (
	Administer Right = iota // change volumes, servers and masters
	WriteBlobs              // get tokens to write and delete any blob
	ReadBlobs               // get tokens to read any blob
	Monitor                 // see status and metrics

	Read
	Write
	List
	Tag
)

// String returns the action that gives the right.
func (r Right) String() string {
	return [...]string{"Admin", "Blobs", "ReadBlobs", "Monitor", "Read", "Write", "List", "Tagging"}[r]
}

// ErrLogin says that credentials are wrong. It does not say which part.
var ErrLogin = errors.New("there is no such access key, or the secret key is wrong")

// A User has rights.
type User interface {
	// Who returns the name for logs.
	Who() string
	// May reports whether the user has a right. A right at a path holds for all that is below it. The path is "" for a right in
	// the cluster.
	May(right Right, path string) bool
}

// Users are those of a cluster. The methods may be called concurrently.
type Users interface {
	// Knows reports whether there is an access key with this secret. It takes as long for any secret. An error says that this is not
	// known now.
	Knows(accessKey, secret string) (bool, error)
	// User returns the owner of an access key, or of the result of UserKey. For "" and for an unknown key it is the anonymous user.
	User(accessKey string) User
}

// UserKey stands for the access key of a user that has proved its name in another way. Nobody can log in with it.
func UserKey(name string) string { return "user/" + name }

// HeaderSessionToken carries the token of a temporary key.
const HeaderSessionToken = "X-Amz-Security-Token"

// WithToken returns the name under which Users know a temporary key. Such a key is stored nowhere: its token says whose it is.
// No access key has a blank.
func WithToken(accessKey, token string) string {
	if token == "" {
		return accessKey
	}
	return accessKey + " " + token
}

// CutToken reverses WithToken. Only the access key belongs in a log.
func CutToken(key string) (accessKey, token string) {
	accessKey, token, _ = strings.Cut(key, " ")
	return accessKey, token
}

// Credentials reads an Authorization field: Basic, or Bearer with a colon between access key and secret.
func Credentials(field string) (accessKey, secret string, given bool) {
	scheme, text, _ := strings.Cut(field, " ")
	text = strings.TrimSpace(text)
	switch strings.ToLower(scheme) {
	case "basic":
		plain, err := base64.StdEncoding.DecodeString(text)
		if err != nil {
			return "", "", true // wrong, not absent
		}
		accessKey, secret, _ = strings.Cut(string(plain), ":")
		return accessKey, secret, true
	case "bearer":
		return strings.Cut(text, ":")
	}
	return "", "", false
}

// Hash returns what is kept of a secret that need not be read again. Such secrets are drawn, not chosen, so a fast hash will do.
func Hash(secret string) []byte {
	sum := sha256.Sum256([]byte(secret))
	return sum[:]
}

// Matches reports whether a secret has this Hash. The time that it takes says nothing about the right secret.
func Matches(hash []byte, secret string) bool {
	return subtle.ConstantTimeCompare(hash, Hash(secret)) == 1
}

// Within reports whether a path is a directory, or lies below it.
func Within(path, dir string) bool {
	rest, ok := strings.CutPrefix(path, strings.TrimSuffix(dir, "/"))
	return ok && path != "" && (rest == "" || rest[0] == '/')
}
