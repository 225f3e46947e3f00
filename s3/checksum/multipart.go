package checksum

import (
	"crypto/md5"
	"encoding/binary"
	"encoding/hex"
	"strconv"
	"strings"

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
	field := gf2{top: 1 << (table[a].width - 1), poly: table[a].poly}
	crc, size, shift := uint64(0), int64(0), field.top // x to the power of 0
	for _, p := range parts {
		if p.Size != size { // parts but for the last are mostly of one size
			size, shift = p.Size, field.power(uint64(p.Size)*8)
		}
		crc = field.times(shift, crc) ^ number(p.Sum)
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

// gf2 computes with polynomials over bits, the highest power in the lowest bit, as CRCs have them.
type gf2 struct{ top, poly uint64 }

func (f gf2) times(a, b uint64) (product uint64) {
	for bit := f.top; a != 0; bit >>= 1 {
		if a&bit != 0 {
			product ^= b
			a &^= bit
		}
		carry := b & 1
		b >>= 1
		if carry != 0 {
			b ^= f.poly
		}
	}
	return product
}

// power returns x to the power of n.
func (f gf2) power(n uint64) uint64 {
	result, square := f.top, f.top>>1
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			result = f.times(square, result)
		}
		square = f.times(square, square)
	}
	return result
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
