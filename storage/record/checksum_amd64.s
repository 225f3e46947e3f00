#include "textflag.h"

// EIGHT takes eight bytes of each run.
#define EIGHT(at) \
	CRC32Q at(SI), AX       \
	CRC32Q at(SI)(DI*1), BX \
	CRC32Q at(SI)(DI*2), DX

// func threeRuns(crc uint32, p *byte, n int) (a, b, c uint32)
TEXT ·threeRuns(SB), NOSPLIT, $0-36
	MOVL crc+0(FP), AX
	XORL BX, BX
	XORL DX, DX
	MOVQ p+8(FP), SI
	MOVQ n+16(FP), DI
	MOVQ DI, CX

line:
	// A prefetch beyond the data is no fault.
	PREFETCHT0 768(SI)
	PREFETCHT0 768(SI)(DI*1)
	PREFETCHT0 768(SI)(DI*2)
	EIGHT(0)
	EIGHT(8)
	EIGHT(16)
	EIGHT(24)
	EIGHT(32)
	EIGHT(40)
	EIGHT(48)
	EIGHT(56)
	ADDQ $64, SI
	SUBQ $64, CX
	JG   line

	MOVL AX, a+24(FP)
	MOVL BX, b+28(FP)
	MOVL DX, c+32(FP)
	RET
