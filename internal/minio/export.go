package minio

import (
	"archive/zip"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"weed/internal/text/unpack"
)

// MaxExportBytes bounds the zip, and each file in it after unpacking. The masters have no space for more.
const MaxExportBytes = 32 << 20

// maxValues bounds the JSON values in one file of the zip, and maxFiles bounds the files. MinIO writes fewer than ten.
const maxValues, maxFiles = 250_000, 1000

// ExportSource is the Source of identities that were read from a zip, which does not say where it is from.
const ExportSource = "export"

// Identities are the users, groups, policies and service accounts of a MinIO.
type Identities struct {
	// Source tells the MinIO from others, so that an import does not remove the users of another one. It has no spaces.
	Source string

	policies        map[string]json.RawMessage
	users           map[string]user
	groups          map[string]group
	serviceAccounts map[string]serviceAccount
	// The policies of each name. The users of LDAP and OpenID Connect have no other record.
	ofUsers, ofGroups, ofExternal map[string]mapping
}

type user struct{ SecretKey, Status string }

type group struct {
	Status  string
	Members []string
}

type serviceAccount struct {
	Parent, SecretKey, Status string
	Name, Description         string
	Claims                    map[string]json.RawMessage
	SessionPolicy             json.RawMessage
	Expiration                time.Time
}

type mapping struct{ Policy string }

func (m mapping) names() (all []string) {
	for name := range strings.SplitSeq(m.Policy, ",") {
		if name = strings.TrimSpace(name); name != "" {
			all = append(all, name)
		}
	}
	return all
}

func isEnabled(status string) bool { return status == "enabled" || status == "on" }

// IsExport reports whether a file is a zip.
func IsExport(file []byte) bool { return bytes.HasPrefix(file, []byte("PK")) }

// ReadExport reads the zip of "mc admin cluster iam export". A missing file is an error: an import would take it for removals.
func ReadExport(file []byte) (*Identities, error) {
	if bytes.Count(file, []byte("PK\x01\x02")) > maxFiles { // this mark begins each entry of the directory
		return nil, fmt.Errorf("the export of MinIO's users: %w: it has more than %d files", unpack.ErrTooLarge, maxFiles)
	}
	archive, err := zip.NewReader(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		return nil, fmt.Errorf("the export of MinIO's users: %w", err)
	}
	ids := &Identities{Source: ExportSource}
	for _, err := range []error{
		readMember(archive, "policies", &ids.policies), readMember(archive, "users", &ids.users), readMember(archive, "groups", &ids.groups),
		readMember(archive, "svcaccts", &ids.serviceAccounts), readMember(archive, "user_mappings", &ids.ofUsers),
		readMember(archive, "group_mappings", &ids.ofGroups), readMember(archive, "stsuser_mappings", &ids.ofExternal),
	} {
		if errors.Is(err, unpack.ErrTooLarge) {
			return nil, fmt.Errorf("the export of MinIO's users: %w", err)
		} else if err != nil {
			return nil, fmt.Errorf("this is not a complete zip of mc admin cluster iam export: %w", err)
		}
	}
	return ids, nil
}

func readMember[T any](archive *zip.Reader, name string, into *map[string]T) error {
	name = "iam-assets/" + name + ".json"
	member, err := archive.Open(name)
	if err != nil {
		return err
	}
	defer func() { _ = member.Close() }()
	text, err := io.ReadAll(io.LimitReader(member, MaxExportBytes+1))
	if err == nil && len(text) > MaxExportBytes {
		err = fmt.Errorf("%w: it has more than %d bytes", unpack.ErrTooLarge, MaxExportBytes)
	}
	depth := 3 // of the members of groups, and of the claims of service accounts
	if _, isText := any(into).(*map[string]json.RawMessage); isText {
		depth = 1
	}
	if err = cmp.Or(err, unpack.CheckJSON(text, depth, maxValues)); err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}
