package node

import (
	"sync"
	"time"

	"weed/internal/wire"
	"weed/master/state"
)

// A master skips a kind of command that it does not know, and its state then differs from the other masters' state. So a kind that is newer
// than the first release is proposed only after all masters have reported that they know it.

// knowledge caches what the other masters have reported. The counts only grow: once a new kind of command was
// used, an older program can't read the state any more.
type knowledge struct {
	mu    sync.Mutex
	kinds map[string]int // how many kinds of commands a master knows, by address
}

// knowledgeTimeout bounds the request to a master.
const knowledgeTimeout = time.Second

// MastersLacking returns the masters that do not know a kind of command, or do not respond.
func (n *Node) MastersLacking(kind int) (lacking []string) {
	// A record that names a machine proves that all masters know its kind, and so all earlier kinds. A master that is down must not hold
	// those commands up: with -disks, a master is down whenever its disk is missing.
	if kind <= state.MachineKind && n.Machine.View().NamesMachines() {
		return nil
	}
	if kind <= state.SetsKind && n.Machine.View().SetCount() > 0 {
		return nil
	}
	for _, member := range n.Store.Members() {
		if member.ID != n.Cfg.Address && n.knowledge.of(member.ID, kind, n.AskCommands) < kind {
			lacking = append(lacking, member.ID)
		}
	}
	return lacking
}

// of returns how many kinds a master knows. It asks the master unless the master has already reported this kind.
func (k *knowledge) of(master string, kind int, ask func(master string) int) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.kinds[master] < kind {
		if k.kinds == nil {
			k.kinds = map[string]int{}
		}
		k.kinds[master] = max(k.kinds[master], ask(master))
	}
	return k.kinds[master]
}

// AskCommands asks a master how many kinds of command it knows. 0 means no response, or a master that lacks this route.
func (n *Node) AskCommands(master string) int {
	ctx, cancel := n.Clock.WithTimeout(n.Calls, master, knowledgeTimeout)
	defer cancel()
	var known wire.KnownCommands
	if err := n.Client.GetJSON(ctx, master, wire.PathCommands, &known); err != nil {
		return 0
	}
	return known.Kinds
}
