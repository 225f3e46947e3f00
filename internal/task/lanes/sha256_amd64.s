// This is the block function of FIPS 180-4, section 6.2.2, for two streams. A SHA256RNDS2 waits for the one before it, which leaves
// the processor time for those of the other stream.

// The instructions want the working variables in two registers.
#define ABEF0 X1
#define CDGH0 X2
#define ABEF1 X3
#define CDGH1 X4
#define SWAP X14

// The last 16 words of the message schedule are in X5 to X8 for the first stream, and in X9 to X12 for the second.

// LOAD reads four words of both blocks.
#define LOAD(at, w0, w1) \
	VMOVDQU at(SI)(CX*1), w0 \
	VMOVDQU at(DI)(CX*1), w1 \
	VPSHUFB SWAP, w0, w0     \
	VPSHUFB SWAP, w1, w1

// ROUNDS does the four rounds from number 4*i on, with the words in w.
#define ROUNDS(i, w, abef, cdgh) \
	VPADDD      (16*i)(BX), w, X0 \
	SHA256RNDS2 X0, abef, cdgh    \
	VPSHUFD     $0x0e, X0, X0     \
	SHA256RNDS2 X0, cdgh, abef

// NEXT replaces the oldest four words, in a, with the four that follow d.
#define NEXT(a, b, c, d) \
	SHA256MSG1 b, a          \
	VPALIGNR   $4, c, d, X13 \
	VPADDD     X13, a, a     \
	SHA256MSG2 d, a

// LATE is four rounds of both streams. EARLY also makes the words that are needed 16 rounds later.
#define LATE(i, w0, w1) \
	ROUNDS(i, w0, ABEF0, CDGH0) \
	ROUNDS(i, w1, ABEF1, CDGH1)

#define EARLY(i, a0, b0, c0, d0, a1, b1, c1, d1) \
	LATE(i, a0, a1)      \
	NEXT(a0, b0, c0, d0) \
	NEXT(a1, b1, c1, d1)

#define SIXTEEN(i) \
	EARLY(i, X5, X6, X7, X8, X9, X10, X11, X12)     \
	EARLY((i+1), X6, X7, X8, X5, X10, X11, X12, X9) \
	EARLY((i+2), X7, X8, X5, X6, X11, X12, X9, X10) \
	EARLY((i+3), X8, X5, X6, X7, X12, X9, X10, X11)

// KEEP adds four words to what they were before the block.
#define KEEP(r, at) \
	VPADDD  at(AX), r, r \
	VMOVDQU r, at(AX)

// func sha256NI(words *[2][8]uint32, from *[8]*byte, n int, roots *[64]uint32)
TEXT ·sha256NI(SB), 0, $0-32
	MOVQ words+0(FP), AX
	MOVQ from+8(FP), CX
	MOVQ n+16(FP), DX
	MOVQ roots+24(FP), BX
	MOVQ 0(CX), SI
	MOVQ 8(CX), DI
	XORQ CX, CX // offset in each lane

	// The words of a block are big-endian.
	MOVQ    $0x0405060700010203, R8
	MOVQ    $0x0c0d0e0f08090a0b, R9
	VMOVQ   R8, SWAP
	VPINSRQ $1, R9, SWAP, SWAP

	VMOVDQU 0(AX), ABEF0
	VMOVDQU 16(AX), CDGH0
	VMOVDQU 32(AX), ABEF1
	VMOVDQU 48(AX), CDGH1

block:
	LOAD(0, X5, X9)
	LOAD(16, X6, X10)
	LOAD(32, X7, X11)
	LOAD(48, X8, X12)

	SIXTEEN(0)
	SIXTEEN(4)
	SIXTEEN(8)
	LATE(12, X5, X9)
	LATE(13, X6, X10)
	LATE(14, X7, X11)
	LATE(15, X8, X12)

	KEEP(ABEF0, 0)
	KEEP(CDGH0, 16)
	KEEP(ABEF1, 32)
	KEEP(CDGH1, 48)
	ADDQ $64, CX
	CMPQ CX, DX
	JB   block
	RET
