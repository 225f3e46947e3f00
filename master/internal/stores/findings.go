package stores

import (
	"weed/internal/text/amount"
	"weed/internal/wire"
)

// The findings of checks are kept in the metadata. The masters keep a copy, because a new leader would otherwise report a store with known
// losses as well until a filer or gateway has reported.

// heir returns wire.StoreVerdict.Heir.
func (c *Controller) heir() string {
	if own := c.term.ClusterID(); c.term.Lineage.Inherited() != 0 || own.Generation() > 0 {
		return own.String()
	}
	return ""
}

// updateFindings records what the running servers of a store report. Without such servers, it returns what was recorded last.
func (c *Controller) updateFindings(s *wire.StoreStatus) wire.StoreFindings {
	record, _ := c.book.table.Get(s.ID)
	if len(s.UsedBy) == 0 {
		return record.Findings
	}
	now := wire.StoreFindings{Heir: record.Findings.Heir}
	for _, server := range s.UsedBy {
		u := c.uses[user{s.ID, server}]
		now.LostFiles, now.Unchecked = max(now.LostFiles, u.LostFiles), now.Unchecked || u.Unchecked
		if u.hadVerdict {
			now.Heir = c.heir()
		}
	}
	if s.Known && now != record.Findings {
		record.Findings = now
		c.put(record)
	}
	return now
}

// reviewFindings returns the warning for the findings of a store, if they call for one.
func (c *Controller) reviewFindings(s *wire.StoreStatus) (_ wire.StoreWarning, warns bool) {
	switch found := c.updateFindings(s); {
	case found.LostFiles == 1:
		return wire.StoreWarning{Kind: wire.StoreLostFiles, Store: s.ID, Subject: "1 file or object"}, true
	case found.LostFiles > 1:
		return wire.StoreWarning{Kind: wire.StoreLostFiles, Store: s.ID, Subject: amount.Number(found.LostFiles) + " files and objects"}, true
	case found.Unchecked, s.Known && found.Heir != c.heir():
		return warningOf(wire.StoreUnchecked, []wire.StoreStatus{*s}), !c.IsRestoring()
	}
	return wire.StoreWarning{}, false
}
