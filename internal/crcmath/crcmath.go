// Package crcmath joins and splits CRCs without their bytes. For two parts A and B that follow each other:
//
//	CRC(AB) = Times(Shift(len(B)), CRC(A)) ^ CRC(B)
package crcmath

// Field computes with polynomials over bits. The highest power is in the lowest bit, as in a CRC.
type Field struct{ top, poly uint64 }

// New returns the field of a CRC with so many bits. The polynomial is in reversed notation.
func New(bits int, poly uint64) Field { return Field{1 << (bits - 1), poly} }

// Times multiplies two polynomials.
func (f Field) Times(a, b uint64) (product uint64) {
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

// Shift returns the factor by which so many further bytes move a CRC.
func (f Field) Shift(bytes int64) uint64 {
	result, square := f.top, f.top>>1
	for n := uint64(bytes) * 8; n > 0; n >>= 1 {
		if n&1 != 0 {
			result = f.Times(square, result)
		}
		square = f.Times(square, square)
	}
	return result
}
