// Package etag reads the entity tags of If-Match and If-None-Match. Conditional requests and the policies about them share this reading.
package etag

import "strings"

// Read returns one element of a list without spaces, weak prefix and quotes. Quotes are optional, because many clients omit them.
// isStar says that the element stands for every tag.
func Read(element string) (bare string, isStar bool) {
	tag := strings.TrimPrefix(strings.TrimSpace(element), "W/")
	return strings.Trim(tag, `"`), tag == "*"
}
