package checksum

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"

	"weed/internal/crcmath"
	"weed/s3/s3err"
)

// A Type says what a multipart object's checksum is over.
type Type string

// Both types, as in x-amz-checksum-type.
const (
	FullObject Type = "FULL_OBJECT"
	Composite  Type = "COMPOSITE"
)

// ReadType reads x-amz-checksum-type, "" for none.
func ReadType(text string) (Type, error) {
	switch t := Type(strings.ToUpper(text)); t {
	case "", FullObject, Composite:
		return t, nil
	}
	return "", s3err.InvalidRequest.Because("Value for x-amz-checksum-type header is invalid.")
}

// TypeOf returns the type of a multipart upload that asked for one, or for none (""). CRC64NVME is always over the whole
// object; what is no CRC can't be, since the parts' checksums don't add up to it.
func (a Algorithm) TypeOf(asked string) (Type, error) {
	switch t, err := ReadType(asked); {
	case err != nil:
		return "", err
	case t == "" && a == CRC64NVME:
		return FullObject, nil
	case t == "":
		return Composite, nil
	case t == FullObject && table[a].width > 0, t == Composite && a != CRC64NVME:
		return t, nil
	}
	return "", s3err.InvalidRequest.Because("The %s checksum type cannot be used with the %s checksum algorithm.", asked, strings.ToLower(a.Name()))
}

// A Part is what is known of a part.
type Part struct {
	Sum  []byte
	Size int64
}

// Combine returns the checksum of the object that the parts make up, as clients read it. The type must be one that TypeOf
// returned.
func (a Algorithm) Combine(t Type, parts []Part) string {
	if t == FullObject {
		return Encode(a.join(parts))
	}
	h := a.New()
	for _, p := range parts {
		h.Write(p.Sum)
	}
	return Encode(h.Sum(nil)) + "-" + strconv.Itoa(len(parts))
}

// join computes the CRC of parts that follow each other. Behind the first, each part moves the CRC so far on by its
// length: a multiplication by x to the power of its bits, modulo the polynomial.
func (a Algorithm) join(parts []Part) []byte {
	field := crcmath.New(int(table[a].width), table[a].poly)
	crc, size, shift := uint64(0), int64(0), field.Shift(0)
	for _, p := range parts {
		if p.Size != size { // parts but for the last are mostly of one size
			size, shift = p.Size, field.Shift(p.Size)
		}
		crc = field.Times(shift, crc) ^ number(p.Sum)
	}
	sum := binary.BigEndian.AppendUint64(nil, crc)
	return sum[8-a.Size():]
}

func number(sum []byte) (n uint64) {
	for _, b := range sum {
		n = n<<8 | uint64(b)
	}
	return n
}

// ETag returns the entity tag of a plain upload, without quotes.
func ETag(md5sum []byte) string { return hex.EncodeToString(md5sum) }

// MultipartETag returns the entity tag of an object of parts with these MD5 sums, without quotes.
func MultipartETag(md5sums [][]byte) string {
	h := md5.New()
	for _, sum := range md5sums {
		h.Write(sum)
	}
	return hex.EncodeToString(h.Sum(nil)) + "-" + strconv.Itoa(len(md5sums))
}
