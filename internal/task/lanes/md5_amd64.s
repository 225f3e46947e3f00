// This is the block function of RFC 1321, section 3.4. Each register holds one word of eight digests.
#define A Y0
#define B Y1
#define C Y2
#define D Y3
#define ONES Y15

// The 16 words of the current blocks are on the stack.
#define X(k) (32*k)(SP)

// PAIR reads 16 bytes of two lanes into the halves of a register.
#define PAIR(at, low, high, x, y) \
	VMOVDQU     at(low)(CX*1), x \
	VINSERTI128 $1, at(high)(CX*1), y, y

// LOAD reads four words of each lane, and transposes them into X(k) and the three after it.
#define LOAD(at, k) \
	PAIR(at, R8, R12, X4, Y4) \
	PAIR(at, R9, R13, X5, Y5) \
	PAIR(at, R10, SI, X6, Y6) \
	PAIR(at, R11, DI, X7, Y7) \
	VPUNPCKLDQ  Y5, Y4, Y8    \
	VPUNPCKHDQ  Y5, Y4, Y9    \
	VPUNPCKLDQ  Y7, Y6, Y10   \
	VPUNPCKHDQ  Y7, Y6, Y11   \
	VPUNPCKLQDQ Y10, Y8, Y4   \
	VPUNPCKHQDQ Y10, Y8, Y5   \
	VPUNPCKLQDQ Y11, Y9, Y6   \
	VPUNPCKHQDQ Y11, Y9, Y7   \
	VMOVDQU     Y4, X(k)      \
	VMOVDQU     Y5, X((k+1))  \
	VMOVDQU     Y6, X((k+2))  \
	VMOVDQU     Y7, X((k+3))

// A step is a = b + rotate(a + X(k) + sines[i] + f(b, c, d), s). The step before has just made b, so b is used last.
#define BEGIN(a, k, i) \
	VPBROADCASTD (4*i)(BX), Y4 \
	VPADDD       X(k), a, a    \
	VPADDD       Y4, a, a

// FINISH takes f in Y5.
#define FINISH(a, b, s) \
	VPADDD Y5, a, a      \
	VPSLLD $s, a, Y4     \
	VPSRLD $(32-s), a, a \
	VPOR   Y4, a, a      \
	VPADDD b, a, a

// f = d ^ b & (c ^ d)
#define F(a, b, c, d, k, s, i) \
	BEGIN(a, k, i)  \
	VPXOR c, d, Y5  \
	VPAND b, Y5, Y5 \
	VPXOR d, Y5, Y5 \
	FINISH(a, b, s)

// f = c & ^d | b & d. The two have no bit in common, so each is added by itself.
#define G(a, b, c, d, k, s, i) \
	BEGIN(a, k, i)  \
	VPANDN c, d, Y5 \
	VPADDD Y5, a, a \
	VPAND  b, d, Y5 \
	FINISH(a, b, s)

// f = b ^ c ^ d
#define H(a, b, c, d, k, s, i) \
	BEGIN(a, k, i)  \
	VPXOR c, d, Y5  \
	VPXOR b, Y5, Y5 \
	FINISH(a, b, s)

// f = c ^ (b | ^d)
#define I(a, b, c, d, k, s, i) \
	BEGIN(a, k, i)    \
	VPXOR ONES, d, Y5 \
	VPOR  b, Y5, Y5   \
	VPXOR c, Y5, Y5   \
	FINISH(a, b, s)

// FOUR is four steps from number i on, with their words and rotations.
#define FOUR(f, i, k0, k1, k2, k3, s0, s1, s2, s3) \
	f(A, B, C, D, k0, s0, i)     \
	f(D, A, B, C, k1, s1, (i+1)) \
	f(C, D, A, B, k2, s2, (i+2)) \
	f(B, C, D, A, k3, s3, (i+3))

// KEEP adds a word to what it was before the block.
#define KEEP(r, at) \
	VPADDD  at(AX), r, r \
	VMOVDQU r, at(AX)

// func md5AVX2(s *state, from *[8]*byte, n int, sines *[64]uint32)
TEXT ·md5AVX2(SB), 0, $512-32
	MOVQ s+0(FP), AX
	MOVQ from+8(FP), CX
	MOVQ n+16(FP), DX
	MOVQ sines+24(FP), BX
	MOVQ 0(CX), R8
	MOVQ 8(CX), R9
	MOVQ 16(CX), R10
	MOVQ 24(CX), R11
	MOVQ 32(CX), R12
	MOVQ 40(CX), R13
	MOVQ 48(CX), SI
	MOVQ 56(CX), DI
	XORQ CX, CX // offset in each lane

	VMOVDQU  0(AX), A
	VMOVDQU  32(AX), B
	VMOVDQU  64(AX), C
	VMOVDQU  96(AX), D
	VPCMPEQD ONES, ONES, ONES

block:
	LOAD(0, 0)
	LOAD(16, 4)
	LOAD(32, 8)
	LOAD(48, 12)

	FOUR(F, 0, 0, 1, 2, 3, 7, 12, 17, 22)
	FOUR(F, 4, 4, 5, 6, 7, 7, 12, 17, 22)
	FOUR(F, 8, 8, 9, 10, 11, 7, 12, 17, 22)
	FOUR(F, 12, 12, 13, 14, 15, 7, 12, 17, 22)

	FOUR(G, 16, 1, 6, 11, 0, 5, 9, 14, 20)
	FOUR(G, 20, 5, 10, 15, 4, 5, 9, 14, 20)
	FOUR(G, 24, 9, 14, 3, 8, 5, 9, 14, 20)
	FOUR(G, 28, 13, 2, 7, 12, 5, 9, 14, 20)

	FOUR(H, 32, 5, 8, 11, 14, 4, 11, 16, 23)
	FOUR(H, 36, 1, 4, 7, 10, 4, 11, 16, 23)
	FOUR(H, 40, 13, 0, 3, 6, 4, 11, 16, 23)
	FOUR(H, 44, 9, 12, 15, 2, 4, 11, 16, 23)

	FOUR(I, 48, 0, 7, 14, 5, 6, 10, 15, 21)
	FOUR(I, 52, 12, 3, 10, 1, 6, 10, 15, 21)
	FOUR(I, 56, 8, 15, 6, 13, 6, 10, 15, 21)
	FOUR(I, 60, 4, 11, 2, 9, 6, 10, 15, 21)

	KEEP(A, 0)
	KEEP(B, 32)
	KEEP(C, 64)
	KEEP(D, 96)
	ADDQ $64, CX
	CMPQ CX, DX
	JB   block

	VZEROUPPER
	RET
