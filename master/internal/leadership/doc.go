// Package leadership tracks which master leads. While this master leads, it keeps a term and the controllers of that term.
//
// It is the only package that wires controllers. It knows no HTTP request.
package leadership
