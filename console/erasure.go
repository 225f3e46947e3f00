package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"weed/client"
	"weed/internal/cluster/problems"
	"weed/internal/text/amount"
)

// codingOf names the state and the scheme of a volume, such as "coded 4+2".
func codingOf(e *client.ErasureVolume) string { return strings.TrimSpace(e.State + " " + e.Scheme) }

func shardsCell(v *client.Volume) cell {
	all := len(v.Shards())
	if all == 0 {
		return cell{}
	}
	there := 0
	for _, shard := range v.Shards() {
		if shard.State == "intact" {
			there++
		}
	}
	c := cell{Text: fmt.Sprintf("%d of %d", there, all), order: float64(there)}
	if there < all {
		c.Class = bad
	}
	return c
}

// erasureFacts describes the erasure coding of a volume whose Erasure is set.
func erasureFacts(v *client.Volume) []fact {
	e := v.Erasure
	note := "Policy: " + e.Policy + "."
	if e.Wish == "inherit" {
		note = "Policy: " + e.Policy + ", inherited."
	}
	facts := []fact{{"Erasure coding", codingOf(e), strings.TrimSpace(note + " " + problems.Sentence(cmp.Or(e.Doing, e.Failure, e.Waits)))}}
	if len(e.Shards) == 0 {
		return facts
	}
	note = "Some blobs can't be read."
	if e.Margin >= 0 {
		note = amount.Of(e.Margin, "more server") + " may be lost."
	}
	return append(facts, fact{"Shards", shardsCell(v).Text, note})
}

// shardRows continues the table of a volume's copies.
func shardRows(e *client.ErasureVolume) (rows [][]cell) {
	for _, s := range e.Shards {
		role := fmt.Sprint("data shard ", s.Number)
		if s.Number >= len(e.Shards)-e.Parity() {
			role = fmt.Sprint("parity shard ", s.Number)
		}
		row := []cell{{Text: "none"}, {Text: role}, {}, size(uint64(s.Bytes)), {}}
		if s.Server != "" {
			row[0] = serverCell(s.Server)
		}
		if s.Missing() {
			row[3], row[4] = cell{}, cell{Text: s.State, Class: bad}
		}
		rows = append(rows, row)
	}
	return rows
}

// showPolicy adds the policy of a collection to its page.
func (v *clusterVisit) showPolicy(collection string) {
	volumes, err := v.volumes.get(v.asking)
	if err != nil || len(volumes) == 0 {
		return
	}
	status, err := v.cfg.Client.Erasure(v.asking, volumes[0].ID) // the status of any one volume has all policies
	if err != nil {
		return
	}
	f := fact{"Erasure coding", status.Default, "The masters' default."}
	if policy, ok := status.Collections[collection]; ok {
		f.Value, f.Note = policy, "The policy of this collection."
	}
	v.Facts = append(v.Facts, f)
	own := slices.DeleteFunc(slices.Clone(volumes), func(vol client.Volume) bool { return vol.Collection != collection })
	v.chooseErasure(&v.offer("collectionErasure", "-collection", collection)[1], cmp.Or(status.Collections[collection], "inherit"), own)
}
