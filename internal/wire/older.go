package wire

import (
	"slices"
	"strings"
)

// Releases up to 0.5.0 send sentences where later releases also send a kind and fields. This file turns those sentences into kinds.
// It is the only place where a decision may depend on the words of another weed server.
//
// Those releases match the same words in what they receive, so servers must keep sending them.

type causeWords struct {
	cause ReadOnlyCauses
	words string
}

// readOnlyWords are the parts of VolumeInfo.ReadOnlyReason, in their order.
var readOnlyWords = []causeWords{
	{ReadOnlyMarked, "marked by the operator"},
	{ReadOnlyDamaged, "damaged"},
	{ReadOnlyLostEnd, ReasonLostEnd},
	{ReadOnlyNoSpace, "no space left on the disk"},
	{ReadOnlyFiles, "its files can't be written"},
	{ReadOnlyOldVersion, "its version 1 keeps no attributes"},
	{ReadOnlyFull, "full"},
	{ReadOnlyExpired, "its time to live has expired"},
	{ReadOnlyDisk, "its disk can't be written"},
}

// ReasonLostEnd is the text of ReadOnlyLostEnd.
const ReasonLostEnd = "damaged (its log has lost its end)"

// String returns the causes as VolumeInfo.ReadOnlyReason has them. It leaves out the causes that this release does not know.
func (c ReadOnlyCauses) String() string {
	var parts []string
	for _, w := range readOnlyWords {
		if c.Has(w.cause) {
			parts = append(parts, w.words)
		}
	}
	return strings.Join(parts, ", ")
}

// OrWords returns c, or else the causes that the ReadOnlyReason of an older server names.
func (c ReadOnlyCauses) OrWords(reason string) ReadOnlyCauses {
	if c != 0 || reason == "" {
		return c
	}
	for part := range strings.SplitSeq(reason, ", ") {
		if i := slices.IndexFunc(readOnlyWords, func(w causeWords) bool { return w.words == part }); i >= 0 {
			c |= readOnlyWords[i].cause
		} else {
			c |= ReadOnlyUnknown
		}
	}
	return c
}
