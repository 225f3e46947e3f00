package wire

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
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
	{ReadOnlyUnknownWrites, "some of its writes are unknown"},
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

// troubleWords are the words by which a Diagnosis.Reason shows its kind, the gravest kind first.
// Older tools look for "volume.replicate", "volume.reclaim" and "shard".
var troubleWords = []struct {
	kind  TroubleKind
	words []string
}{
	{TroubleAway, []string{" is down: start it again", ": bring that disk back", " has no files of it"}},
	{TroubleTooFewShards, []string{", but needs ", "its blobs are in shards, but"}},
	{TroubleUnsynced, []string{"does not know yet whether it has everything"}},
	{TroubleLacksWrites, []string{"it lacks acknowledged writes"}},
	{TroubleOlder, []string{" is older than "}},
	{TroubleLostEnd, []string{ReasonLostEnd}},
	{TroubleShardMissing, []string{" shards"}},
	{TroubleCopyMissing, []string{"volume.replicate"}},
	{TroubleReadOnly, []string{" is read-only, "}},
	{TroubleCatchingUp, []string{"a copy is catching up"}},
}

var (
	addressInText = regexp.MustCompile(`(\[[\w:.%]+\]|[\w.-]+):\d+\b`)
	causeInText   = regexp.MustCompile(` is read-only, ([^:;]+)`)
	// unsoundInText matches the address with which each part of StoreReport.Degraded begins.
	unsoundInText = regexp.MustCompile(`(?:^|, )(\S+:\d+) `)
)

// OrWords returns d, or else what the reason of an older leader says. The kind stays empty for unknown words.
func (d Diagnosis) OrWords() Diagnosis {
	if d.Kind != "" {
		return d
	}
	for _, t := range troubleWords {
		if slices.ContainsFunc(t.words, func(words string) bool { return strings.Contains(d.Reason, words) }) {
			d.Kind = t.kind
			break
		}
	}
	d.Servers = addressInText.FindAllString(d.Reason, -1)
	for _, match := range causeInText.FindAllStringSubmatch(d.Reason, -1) {
		d.Causes |= ReadOnlyCauses(0).OrWords(match[1])
	}
	return d
}

// UnsoundOrWords returns the unsound copies of the metadata, or else the copies that the text of an older server names.
// Older filers cut that text at MaxStoreText, so the list may not be complete.
func UnsoundOrWords(unsound []string, degraded string) (_ []string, complete bool) {
	if len(unsound) > 0 {
		return unsound, true
	}
	for _, match := range unsoundInText.FindAllStringSubmatch(degraded, -1) {
		unsound = append(unsound, match[1])
	}
	return unsound, len(degraded) <= MaxStoreText-utf8.UTFMax
}

// OrWords returns w, or else fills its fields from the sentences of an older leader.
func (w StoreWarning) OrWords() StoreWarning {
	switch {
	case w.Subject != "":
	case w.Kind == StoreSiteTrouble:
		w.Subject = strings.TrimSuffix(w.Advice, " site.status shows all links.")
	default:
		_, w.Subject, _ = strings.Cut(strings.TrimSuffix(w.What, "."), ": ")
	}
	if unsound, _ := UnsoundOrWords(nil, w.Subject); w.Kind == StoreDegraded && w.Server == "" && len(unsound) > 0 {
		w.Server = unsound[0]
	}
	return w
}

// AdviceNamesStranger reports whether the advice of an older master says that the master at an address belongs to another cluster.
func AdviceNamesStranger(advice []string, address string) bool {
	return slices.ContainsFunc(advice, func(line string) bool { return strings.HasPrefix(line, address+" has belonged to another cluster") })
}

// refusalWords are the words by which refusals without a kind are recognized. The first row that fits counts.
var refusalWords = []struct {
	kind  Refusal
	fits  func(message, words string) bool
	words string
}{
	{RefusedNoVolume, strings.HasPrefix, "No free volumes left"},
	{RefusedNoVolume, strings.HasPrefix, "Cannot grow volume group"},
	{RefusedSlowDown, strings.HasPrefix, SlowDownText},
	{RefusedShardsLost, strings.HasPrefix, "too few shards"},
	{RefusedNoEntry, func(message, words string) bool { return message == words }, "not found"},
	{RefusedNoRoute, strings.Contains, "no path of the master"},
	{RefusedNoSecret, strings.HasPrefix, "this needs the secret of the cluster"},
	{RefusedVolumeFull, strings.HasPrefix, "the volume is full"},
	{RefusedNoAction, strings.HasPrefix, "this needs the key of a user with the action"},
	{RefusedNoAction, strings.Contains, "may not do this: it needs the action"},
	{RefusedOnlyTLS, strings.Contains, "speaks TLS only"},
	{RefusedBrokenDisk, strings.HasSuffix, "give it up with disk.forget"},
	{RefusedLocked, strings.Contains, "protected by object lock"},
	{RefusedMirrorFull, strings.Contains, "what the mirror has set aside has reached its limit"},
	{RefusedFrozen, strings.HasPrefix, "this kind of metadata store keeps the format"},
	{RefusedBadChunk, strings.HasPrefix, "a chunk of this file is missing or damaged"},
	{RefusedResizing, strings.HasPrefix, "too many pictures are being resized"},
}

// SlowDownText begins the message of RefusedSlowDown.
const SlowDownText = "slow down"

// RefusalOf returns the kind that a server has sent, or else the kind that its message shows. An older master also drops the kind
// when it forwards the response of a newer leader.
func RefusalOf(sent Refusal, message string) Refusal {
	if sent != "" {
		return sent
	}
	for _, row := range refusalWords {
		if row.fits(message, row.words) {
			return row.kind
		}
	}
	return ""
}

// RaftBusyText is the error of a member of Raft that wants a request again later. Raft's own RPC carries only the text of an error.
const RaftBusyText = "this member waits for its disk"

// IsRaftBusy reports whether the error of a Raft RPC is RaftBusyText.
func IsRaftBusy(err error) bool { return err.Error() == RaftBusyText }

// IsUnknownProbe reports whether a member of Raft has refused the probe of its disk because its release has no such request.
func IsUnknownProbe(message string) bool { return message == `unknown request "probe"` }
