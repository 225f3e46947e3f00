package minio

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"

	"weed/s3/keyring"
)

// CheckSource refuses what can't be the Source of Identities.
func CheckSource(source string) error { return keyring.CheckName(source) }

// An owner recognises the records of one source. The origin of an imported record is the source, a space, and a digest of the record's
// content. So a later import also sees whether somebody has changed the record here.
type owner struct {
	source string
	former string // another name of the same source, or ""
}

// findOwner lets a zip and a running MinIO continue each other's import. They count as the same source if they share a key.
func findOwner(ids *Identities, here *keyring.Snapshot) owner {
	for _, k := range here.Keys() {
		source, _, _ := strings.Cut(k.Origin, " ")
		if source == "" || source == ids.Source || k.Secret == "" ||
			k.Secret != ids.users[k.AccessKey].SecretKey && k.Secret != ids.serviceAccounts[k.AccessKey].SecretKey {
			continue
		}
		if ids.Source == ExportSource {
			return owner{source, ExportSource}
		} else if source == ExportSource {
			return owner{ids.Source, ExportSource}
		}
	}
	return owner{source: ids.Source}
}

func (o owner) wrote(origin string) bool {
	source, _, _ := strings.Cut(origin, " ")
	return source != "" && (source == o.source || source == o.former)
}

func (o owner) origin(digest string) string { return o.source + " " + digest }

// isIntact reports whether a record with this origin still has the content that the import has written.
func isIntact(origin, digest string) bool { return strings.HasSuffix(origin, " "+digest) }

func digest(lists ...[]string) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", lists))
	return fmt.Sprintf("%x", sum[:12])
}

func entryDigest(e *keyring.Entry) string {
	set := func(list []string) []string { return slices.Sorted(slices.Values(list)) }
	return digest(set(e.Actions), set(e.Groups), set(e.Policies), []string{string(e.Document), fmt.Sprint(e.Disabled)})
}

// keyDigest leaves the secret key out, because an origin is not encrypted.
func keyDigest(k *keyring.Key) string {
	return digest(k.Actions, []string{k.Identity, string(k.Policy), fmt.Sprint(k.Disabled, k.Expires.Unix())})
}

// isEdited reports whether more than the status of an imported key was changed here.
func isEdited(k *keyring.Key) bool {
	other := *k
	other.Disabled = !k.Disabled
	return k.Err == nil && !isIntact(k.Origin, keyDigest(k)) && !isIntact(k.Origin, keyDigest(&other))
}
