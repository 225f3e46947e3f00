package allocate

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"weed/internal/blob"
	"weed/internal/wire"
	"weed/master/internal/node"
	"weed/master/internal/place"
	"weed/topology"
)

// Explain adds the cause to the error of a growth.
func (al *Controller) Explain(err error, placement blob.Placement, pref topology.Preference) error {
	if errors.Is(err, topology.ErrNoFreeSlots) || errors.Is(err, topology.ErrCannotPlace) {
		if unreached := al.Unreached(); len(unreached) > 0 { // their slots do not count, so the advice to add slots would mislead
			return node.WithDetail(err, fmt.Sprintf("The leader can't reach the volume server %s (%s): start it, or check its -ip and the firewall.",
				unreached[0].Server, unreached[0].Reason))
		}
	}
	switch {
	case errors.Is(err, topology.ErrNoFreeSlots):
		return node.WithDetail(err, al.surveySlots(pref).whyNone())
	case errors.Is(err, topology.ErrCannotPlace):
		survey := al.surveySlots(pref)
		return node.WithDetail(err, survey.whyNotPlaced(placement, al.machinesLacking(survey, placement)))
	case errors.Is(err, node.ErrOrder):
		return node.WithDetail(err, firstLine(err))
	}
	return err
}

// WhyUnplaced says why writes with a replication fail for lack of servers in the right places, or returns "". It creates nothing.
func (al *Controller) WhyUnplaced(placement blob.Placement) string {
	tree := al.term.Tree
	if al.term.Filling.Load() || tree.Unheard() > 0 || !tree.LacksPlaces(placement) {
		return ""
	}
	if slices.ContainsFunc(tree.Layouts(), func(l topology.LayoutStatus) bool { return l.Key.Placement == placement && len(l.Writables) > 0 }) {
		return ""
	}
	survey := al.surveySlots(topology.Preference{})
	return survey.whyNotPlaced(placement, al.machinesLacking(survey, placement))
}

// firstLine returns the first reason of several that were joined.
func firstLine(err error) string {
	line, _, _ := strings.Cut(err.Error(), "\n")
	return line
}

// slotSurvey counts the reasons why the preferred servers can't take new volumes.
type slotSurvey struct {
	servers, slots int
	taken          int      // servers whose slots are all taken
	draining       int      // servers that are being emptied
	full           []string // disks without free space
	broken         []string // disks that are out of service
	open           []string // racks with free slots
	// named are the servers with free slots that name their machine, ordered by rack.
	named []*topology.Location
}

func (al *Controller) surveySlots(pref topology.Preference) *slotSurvey {
	s, claims := &slotSurvey{}, al.term.Ledger.Sum()
	rack, inRack := "", 0 // the last rack with free slots
	al.term.Tree.WalkServers(func(at topology.ServerStatus) {
		if pref.DataCenter != "" && pref.DataCenter != at.DataCenter || pref.Rack != "" && pref.Rack != at.Rack ||
			pref.DataNode != "" && pref.DataNode != at.URL {
			return
		}
		s.servers++
		s.slots += at.Max
		switch {
		case al.term.Tree.Draining(at.Name):
			s.draining++
		case al.isKeptForRepair(&at, claims):
			s.full = append(s.full, at.URL+" (its repair needs the free space)")
		case at.Free > 0:
			if here := at.DataCenter + "/" + at.Rack; here != rack {
				s.open, rack, inRack = append(s.open, ""), here, 0
			}
			if inRack++; at.Machine != "" {
				s.named = append(s.named, at.Location)
			}
			s.open[len(s.open)-1] = fmt.Sprintf("%d in %s", inRack, rack)
		case at.Copies >= at.Max && (len(at.Disks) == 0 || len(topology.BrokenDisks(at.Disks)) < len(at.Disks)):
			s.taken++
		}
		for _, d := range at.Disks {
			if d.IsBroken() && d.Use != wire.DiskRemoved {
				s.broken = append(s.broken, fmt.Sprintf("%s in %s (%s)", at.URL, d.Dir, d.State))
			}
			if d.ShortBytes > 0 {
				s.full = append(s.full, fmt.Sprintf("%s in %s (%s more must be free)", at.URL, d.Dir, node.Megabytes(d.ShortBytes)))
			}
		}
	})
	return s
}

// mostNamed bounds the places that a message names.
const mostNamed = 5

// some joins the first few names, and counts the rest.
func some(all []string) string {
	if len(all) > mostNamed {
		return fmt.Sprintf("%s and %d more", strings.Join(all[:mostNamed], ", "), len(all)-mostNamed)
	}
	return strings.Join(all, ", ")
}

// whyNone says why there is no free slot.
func (s *slotSurvey) whyNone() string {
	if s.servers == 0 {
		return "No volume server has reported: start one with -master=host:port of a master."
	}
	var causes []string
	if len(s.broken) > 0 {
		causes = append(causes, s.whichAreBroken())
	}
	if len(s.full) > 0 {
		causes = append(causes, "The disk is full on "+some(s.full)+": delete files or free some space there, or add a volume server.")
	}
	if s.taken > 0 {
		causes = append(causes, fmt.Sprintf("All slots are taken on %d of %d volume servers, which have %d: start them with a higher -max, "+
			"add a volume server, or delete a collection.", s.taken, s.servers, s.slots))
	}
	if s.draining > 0 {
		causes = append(causes, fmt.Sprintf("%d of %d volume servers are being drained (server.drain).", s.draining, s.servers))
	}
	return strings.Join(causes, " ")
}

// machinesLacking says which machines or disks the first rack with named machines lacks for a placement, or returns "".
func (al *Controller) machinesLacking(s *slotSurvey, p blob.Placement) string {
	if len(s.named) == 0 || p.DataCenters+p.Racks > 0 && place.MachineRule(al.term.Tree.Machines(), p, s.named[0].DataCenter, s.named[0].Rack) == "" {
		return ""
	}
	first := s.named[0]
	var machines []string
	disks := 0
	for _, at := range s.named {
		if at.DataCenter == first.DataCenter && at.Rack == first.Rack {
			if disks++; !slices.Contains(machines, at.Machine) {
				machines = append(machines, at.Machine)
			}
		}
	}
	if rule := place.MachineRule(al.term.Tree.Machines(), p, first.DataCenter, first.Rack); rule != "" {
		return fmt.Sprintf("%s. Machines with free slots there: %s. Start the other machines, or give them a disk with free slots", rule, some(machines))
	}
	return fmt.Sprintf("Each copy needs a disk of its own, and the machine %s has free slots on %d. Add or replace a disk", first.Machine, disks)
}

// whyNotPlaced says which servers a placement lacks. machines is the result of machinesLacking.
func (s *slotSurvey) whyNotPlaced(p blob.Placement, machines string) string {
	var needs []string
	if p.DataCenters > 0 {
		needs = append(needs, fmt.Sprintf("in %d data centers", p.DataCenters+1))
	}
	if p.Racks > 0 {
		needs = append(needs, fmt.Sprintf("in %d racks of one data center", p.Racks+1))
	}
	if p.Servers > 0 {
		needs = append(needs, fmt.Sprintf("on %d servers of one rack", p.Servers+1))
	}
	text := fmt.Sprintf("Replication %s needs free slots %s. Volume servers with free slots: %s. %s",
		p, strings.Join(needs, " and "), some(s.open), cmp.Or(machines, "Add servers where they are missing (-dataCenter, -rack)"))
	if s.taken > 0 {
		text += fmt.Sprintf(", or start the %d without a free slot with a higher -max", s.taken)
	}
	text += "."
	if len(s.full) > 0 {
		text += " The disk is full on " + some(s.full) + "."
	}
	if len(s.broken) > 0 {
		text += " " + s.whichAreBroken()
	}
	return text
}

func (s *slotSurvey) whichAreBroken() string {
	return "The disk is out of service on " + some(s.broken) + ": disk.list says why."
}
