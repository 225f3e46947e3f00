package objects

import (
	"crypto/rand"
	"encoding/base32"
	"encoding/binary"
	"fmt"
)

// NullVersion is the id of a version that was written while versioning was off or suspended.
const NullVersion = "null"

// A version id is 10 random bytes and the generation in 6 bytes. The generation names the row, so no index is needed. The random bytes tell
// versions apart that had the same generation one after the other.
const (
	randomBytes   = 10
	idBytes       = 16
	maxGeneration = 1<<48 - 1
)

// idText is Crockford's alphabet, which needs no escaping anywhere.
var idText = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ").WithPadding(base32.NoPadding)

func newVersionID(generation uint64) string {
	var id [idBytes]byte
	binary.BigEndian.PutUint64(id[idBytes-8:], generation)
	_, _ = rand.Read(id[:randomBytes]) // it never fails
	return idText.EncodeToString(id[:])
}

// generationOf reads a version id other than NullVersion.
func generationOf(versionID string) (uint64, error) {
	if len(versionID) == idText.EncodedLen(idBytes) {
		if id, err := idText.DecodeString(versionID); err == nil && len(id) == idBytes {
			return binary.BigEndian.Uint64(id[idBytes-8:]) & maxGeneration, nil
		}
	}
	return 0, fmt.Errorf("%.100q: %w", versionID, ErrVersionID)
}

// CheckVersionID returns ErrVersionID for a text that no version can have as its id, in a bucket without ForeignIDs.
func CheckVersionID(versionID string) (err error) {
	if versionID != NullVersion {
		_, err = generationOf(versionID)
	}
	return err
}

// historyID is the ID of a version's row in History. Newer versions come first.
func historyID(generation uint64) string {
	return string(binary.BigEndian.AppendUint64(nil, ^generation))
}

func (o *Object) isNull() bool { return o.VersionID == "" || o.VersionID == NullVersion }

// Version returns the version id as S3 shows it.
func (o *Object) Version() string {
	if o.isNull() {
		return NullVersion
	}
	return o.VersionID
}

// Marker returns the version id marker of a listing that goes on after this version. Tools delete a page before they ask for the next one. So
// a version whose id does not name its place gets a marker that does.
func (o *Object) Marker() string {
	if o.VersionID == NullVersion || o.needsAlias() {
		return idText.EncodeToString(binary.BigEndian.AppendUint64(make([]byte, idBytes-8), o.lineage.generation))
	}
	return o.Version()
}
