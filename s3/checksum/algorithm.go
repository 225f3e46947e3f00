package checksum

import (
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"encoding/base64"
	"hash"
	"hash/crc32"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/minio/crc64nvme"
	"github.com/zeebo/xxh3"

	"weed/s3/s3err"
)

// An Algorithm is one of the service model's; 0 is none.
type Algorithm uint8

// All algorithms.
const (
	CRC32 Algorithm = iota + 1
	CRC32C
	CRC64NVME
	SHA1
	SHA256
	SHA512
	MD5
	XXHash64
	XXHash3
	XXHash128
	end
)

type row struct {
	name  string // as in ChecksumAlgorithm
	size  int
	make  func() hash.Hash
	width uint // of a CRC, in bits
	poly  uint64
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

var table = [end]row{
	CRC32:     {"CRC32", 4, func() hash.Hash { return crc32.NewIEEE() }, 32, crc32.IEEE},
	CRC32C:    {"CRC32C", 4, func() hash.Hash { return crc32.New(castagnoli) }, 32, crc32.Castagnoli},
	CRC64NVME: {"CRC64NVME", 8, func() hash.Hash { return crc64nvme.New() }, 64, 0x9a6c9329ac4bc9b5},
	SHA1:      {"SHA1", sha1.Size, sha1.New, 0, 0},
	SHA256:    {"SHA256", sha256.Size, sha256.New, 0, 0},
	SHA512:    {"SHA512", sha512.Size, sha512.New, 0, 0},
	MD5:       {"MD5", md5.Size, md5.New, 0, 0},
	XXHash64:  {"XXHASH64", 8, func() hash.Hash { return xxhash.New() }, 0, 0},
	XXHash3:   {"XXHASH3", 8, func() hash.Hash { return xxh3.New() }, 0, 0},
	XXHash128: {"XXHASH128", 16, func() hash.Hash { return xxh3.New128() }, 0, 0},
}

// headerPrefix stands before the name of an algorithm in a header field, in lower case.
const headerPrefix = "x-amz-checksum-"

var headers = func() (list [end]string) {
	for a := CRC32; a < end; a++ {
		list[a] = headerPrefix + strings.ToLower(table[a].name)
	}
	return list
}()

// Name is the algorithm's name as in x-amz-checksum-algorithm, such as CRC32C.
func (a Algorithm) Name() string { return table[a].name }

// Header is the field that carries a checksum, in lower case.
func (a Algorithm) Header() string { return headers[a] }

// Element is the XML element that carries a checksum, such as ChecksumCRC32C.
func (a Algorithm) Element() string { return "Checksum" + table[a].name }

// Size is the length of a checksum in bytes.
func (a Algorithm) Size() int { return table[a].size }

// New returns the algorithm's hash.
func (a Algorithm) New() hash.Hash { return table[a].make() }

// All yields every algorithm.
func All(yield func(Algorithm) bool) {
	for a := CRC32; a < end; a++ {
		if !yield(a) {
			return
		}
	}
}

// ByName finds an algorithm by its name in whatever case.
func ByName(name string) (Algorithm, error) {
	for a := range All {
		if strings.EqualFold(name, table[a].name) {
			return a, nil
		}
	}
	return 0, s3err.InvalidRequest.Because("Checksum algorithm provided is unsupported. Please try again with any of the valid types: " +
		"[CRC32, CRC32C, CRC64NVME, MD5, SHA1, SHA256, SHA512, XXHASH128, XXHASH3, XXHASH64]")
}

// ByHeader finds an algorithm by the name of its header field in whatever case, or returns 0.
func ByHeader(name string) Algorithm {
	if len(name) <= len(headerPrefix) || !strings.EqualFold(name[:len(headerPrefix)], headerPrefix) {
		return 0
	}
	for a := range All {
		if strings.EqualFold(name, headers[a]) {
			return a
		}
	}
	return 0
}

// Decode reads a checksum of one stream.
func (a Algorithm) Decode(text string) ([]byte, error) {
	sum, err := base64.StdEncoding.Strict().DecodeString(text)
	if err != nil || len(sum) != table[a].size {
		return nil, s3err.InvalidRequest.Because("Value for %s header is invalid.", headers[a])
	}
	return sum, nil
}

// Encode writes a checksum as clients read it.
func Encode(sum []byte) string { return base64.StdEncoding.EncodeToString(sum) }
