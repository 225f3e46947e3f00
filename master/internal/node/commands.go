package node

import (
	"context"
	"sync"
	"time"

	"weed/internal/wire"
	"weed/master/state"
)

// A master that does not know a kind of command skips it, and goes on with another state than the rest. So a kind that is
// newer than the first release is proposed only once all masters have said that they know it.

// knowledge is what the other masters have said. It only grows: an older program can't read the state any more once such
// a command was used.
type knowledge struct {
	mu    sync.Mutex
	kinds map[string]int // how many kinds of commands a master knows, by address
}

// knowledgeTimeout bounds the question.
const knowledgeTimeout = time.Second

// MastersLacking returns the masters that do not know a kind of command, or do not say so.
func (n *Node) MastersLacking(kind int) (lacking []string) {
	for _, member := range n.Store.Members() {
		if member.ID != n.Cfg.Address && n.knowledge.of(member.ID, n.AskCommands) < kind {
			lacking = append(lacking, member.ID)
		}
	}
	return lacking
}

// of returns how many kinds a master knows. One that was not asked yet, or knew less than there are, is asked.
func (k *knowledge) of(master string, ask func(master string) int) int {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.kinds[master] < state.KnownKinds {
		if k.kinds == nil {
			k.kinds = map[string]int{}
		}
		k.kinds[master] = max(k.kinds[master], ask(master))
	}
	return k.kinds[master]
}

// AskCommands asks a master. 0 means no response, or a master that does not know the question.
func (n *Node) AskCommands(master string) int {
	ctx, cancel := context.WithTimeout(n.Calls, knowledgeTimeout)
	defer cancel()
	var known wire.KnownCommands
	if err := n.Client.GetJSON(ctx, master, wire.PathCommands, &known); err != nil {
		return 0
	}
	return known.Kinds
}
