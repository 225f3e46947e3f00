package repair

import "weed/master/internal/node"

// noteProgress notes how many bytes of a job's log have arrived, and counts them for the rate of its kind of work.
func (rp *Controller) noteProgress(c *Job, bytes, of int64) {
	now := rp.term.Now()
	c.noteProgress(bytes, of, now)
	v, ok := rp.term.Machine.Volume(c.ID)
	if !ok {
		return
	}
	// The log offsets include what compactions have left out, and what is in shards. Only the end of the log is sent.
	done := int64(copyBytes(rp.term.Tree, v)) - (of - bytes)
	c.mu.Lock()
	news := max(done-c.counted, 0)
	c.counted += news
	if !c.made && !c.measured { // the server had these bytes before
		news = 0
	}
	c.measured = true
	c.mu.Unlock()
	switch c.Why {
	case ForRepair, ForReturn, forAdopt, forReplica:
		rp.term.Meters.Repair.Add(now, uint64(news))
	case forDrain:
		rp.term.Meters.Drain.Add(now, uint64(news))
	case forMove, forChange, forSpread: // the overview lists these jobs one by one
	}
}

// MissingBytes returns what has to be written until all volumes have their copies again.
func (rp *Controller) MissingBytes() (sum uint64) {
	for id := range rp.term.Records.AllLacking() {
		v, ok := rp.term.Machine.Volume(id)
		if !ok || !node.Served(v) || len(v.Members) >= v.Copies() {
			continue
		}
		missing := uint64(v.Copies()-len(v.Members)) * copyBytes(rp.term.Tree, v)
		if c := rp.Copies.Of(id); c != nil {
			c.mu.Lock()
			missing -= min(missing, uint64(c.counted))
			c.mu.Unlock()
		}
		sum += missing
	}
	return sum
}
