package access

import "strings"

// match compares text with a pattern in which a star is any text. With marks, a question mark is any one byte, and the byte after
// literal stands for itself. The result means nothing once the budget is used up.
func (b *budget) match(pattern, text string, marks bool) bool {
	if !b.spend(len(pattern) + 4) {
		return false
	}
	first, pattern, star := cutPiece(pattern, marks)
	if !first.begins(text) {
		return false
	}
	text = text[first.width:]
	if !star {
		return text == ""
	}
	for {
		var p piece
		if p, pattern, star = cutPiece(pattern, marks); !star {
			return len(text) >= p.width && p.begins(text[len(text)-p.width:])
		}
		// The earliest place leaves the most text for the other pieces, so no piece is searched twice.
		at := b.find(p, text)
		if at < 0 {
			return false
		}
		text = text[at+p.width:]
	}
}

// match is for the short names that are compared while a policy is read.
func match(pattern, name string, marks bool) bool {
	b := budget(stepsPerQuestion)
	return b.match(pattern, name, marks)
}

// A piece is the part of a pattern between two stars.
type piece struct {
	text     string
	width    int // of the text that it matches
	hasMarks bool
}

// cutPiece cuts a pattern at its first star.
func cutPiece(pattern string, marks bool) (p piece, rest string, star bool) {
	for i := 0; i < len(pattern); i++ {
		switch c := pattern[i]; {
		case c == '*':
			p.text = pattern[:i]
			return p, pattern[i+1:], true
		case marks && c == literal && i+1 < len(pattern):
			p.hasMarks = true
			i++
		case marks && c == '?':
			p.hasMarks = true
		}
		p.width++
	}
	p.text = pattern
	return p, "", false
}

// begins reports whether the piece matches the start of a text.
func (p *piece) begins(text string) bool {
	if !p.hasMarks {
		return strings.HasPrefix(text, p.text)
	}
	return len(text) >= p.width && p.matched(text) == p.width
}

// matched returns how many bytes at the start of a text match. The text is at least as wide as the piece.
func (p *piece) matched(text string) (n int) {
	for i := 0; i < len(p.text); i++ {
		if c := p.text[i]; c == literal && i+1 < len(p.text) {
			if i++; p.text[i] != text[n] {
				break
			}
		} else if c != '?' && c != text[n] {
			break
		}
		n++
	}
	return n
}

// find returns the first place in a text at which a piece matches, or -1.
func (b *budget) find(p piece, text string) int {
	if !p.hasMarks {
		at, scanned := strings.Index(text, p.text), len(text)
		if at >= 0 {
			scanned = at
		}
		// Index takes linear time, unless a long piece was chosen so that its hashes collide. The second factor pays for that case.
		if !b.spend(4 + scanned*(1+p.width/64)/4) {
			return -1
		}
		return at
	}
	for at := 0; at+p.width <= len(text); at++ {
		n := p.matched(text[at:])
		if !b.spend(n + 2) {
			break
		} else if n == p.width {
			return at
		}
	}
	return -1
}
