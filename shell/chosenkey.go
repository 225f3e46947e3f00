package shell

import (
	"regexp"
	"strings"

	"weed/s3/keyring"
)

// chosenKey is a part of the commands that create a key.
type chosenKey struct{ key keyring.Key }

func (c *chosenKey) Flags(f *Flags) {
	f.String(&c.key.AccessKey, "accessKey", "text", "The access key; by default a random one.", nil)
	f.String(&c.key.Secret, "secretKey", "text", "The secret key, of at least 8 characters; by default a random one.", nil)
}

// complete returns the key, with random values where none was chosen.
func (c *chosenKey) complete(identity string, actions []string) keyring.Key {
	k := c.key
	k.Identity, k.Actions = identity, actions
	k.Draw()
	return k
}

var plainWord = regexp.MustCompile(`^[\w+=.@:/-]+$`)

// forSh returns a text as one word of a POSIX shell.
func forSh(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
