package replica

import (
	"fmt"
	"runtime"
	"time"

	"weed/storage"
)

// A volume's writer takes turns: it runs the tasks that were posted, decides the next operations, and does what follows.
// One goroutine at a time does so. As a rule that is one that is there anyhow, since to wake another one costs more than to
// write a small blob: the caller of a put (lead), or the reader of a connection to another server (help). The volume's own
// goroutine (run) does what they leave.

// turns says who takes turns. v.mu guards it.
type turns int

const (
	nobody turns = iota // they are free
	woken               // the volume's goroutine is about to
	taken               // somebody does, and looks for more work at the end
)

// free reports whether somebody else than the volume's goroutine may take a turn: nothing but operations waits. v.mu is held.
func (v *Volume) free() bool { return v.turns == nobody && len(v.tasks) == 0 }

// unlock unlocks v.mu, and wakes the volume's goroutine if there is work that nobody sees to.
func (v *Volume) unlock(work bool) {
	wake := work && v.turns == nobody
	if wake {
		v.turns = woken
	}
	v.mu.Unlock()
	if wake {
		v.wakeUp()
	}
}

func (v *Volume) wakeUp() {
	select {
	case v.wake <- struct{}{}:
	default:
	}
}

// Post has a task run in a turn, after those posted before. It returns false if the volume is closed: then it never runs.
func (v *Volume) Post(task func()) bool {
	v.mu.Lock()
	if v.closed {
		v.mu.Unlock()
		return false
	}
	v.tasks = append(v.tasks, task)
	v.unlock(true)
	return true
}

// await runs a task in a turn, and waits for it. The error is the task's, or storage.ErrClosed.
func (v *Volume) await(task func() error) error {
	result := make(chan error, 1)
	if v.Post(func() { result <- task() }) {
		return <-result
	}
	if m := v.Member(); m != nil {
		m.stir() // so that the clock notices the closed volume
	}
	return fmt.Errorf("volume %d: %w", v.ID(), storage.ErrClosed)
}

// lead takes a turn on the goroutine of a caller whose operation is queued, and who waits for it anyhow. v.mu is held, and
// the volume free.
func (v *Volume) lead() {
	v.turns = taken
	v.mu.Unlock()
	v.turn()
	v.mu.Lock()
	last := len(v.waiting)+len(v.tasks) == 0
	v.mu.Unlock()
	if last && len(v.queue) == 0 {
		v.idle()
	}
	v.rest(v.goesOn())
}

// help is Post for a caller that lends its goroutine: if nobody takes turns just now the task runs before the call returns,
// and so does what follows from it short of a sync. So neither a message of another server nor its answer goes from one
// goroutine to another. It is for tasks that take as long as a small write.
func (v *Volume) help(task func()) bool {
	v.mu.Lock()
	if v.closed {
		v.mu.Unlock()
		return false
	}
	if !v.free() {
		v.tasks = append(v.tasks, task)
		v.unlock(true)
		return true
	}
	v.turns = taken
	v.mu.Unlock()
	v.helped = true
	flew := v.flight != nil
	task()
	if flew && v.flight == nil {
		// Those who were answered may go first, and others queue what shares the next batch.
		runtime.Gosched()
	}
	v.mu.Lock()
	v.takeWaiting()
	v.mu.Unlock()
	v.askAgain()
	v.persist()
	// A large batch is left to the volume's goroutine: all volumes wait for this reader while it writes.
	large := v.flight == nil && v.queuesMuch()
	if !large && !v.appendNext() {
		v.idle()
	}
	v.helped = false
	v.rest(large || v.unsynced != nothing && !v.defersSync() || v.goesOn())
	return true
}

// goesOn reports whether there is another turn to take: operations wait, or it has yet to be said that none do.
func (v *Volume) goesOn() bool {
	return v.flight == nil && !v.gather.lacks(len(v.queue)) && (len(v.queue) > 0 || v.unsettled)
}

// rest ends the turns of whoever took them. What is left is for the volume's goroutine.
func (v *Volume) rest(left bool) {
	v.mu.Lock()
	v.held = len(v.queue)
	n := v.queued()
	mayFly := !v.flying.Load() && !v.gather.lacks(n)
	left = left || v.closed || len(v.tasks) > 0 || len(v.waiting) > 0 && mayFly || v.gather.ended(n)
	v.turns = nobody
	v.unlock(left)
}

// run is the volume's own goroutine. It ends when the volume is closed and all is decided that was queued before.
func (v *Volume) run() {
	defer close(v.stopped)
	for range v.wake {
		v.mu.Lock()
		other := v.turns == taken // who looks for more work at the end
		if !other {
			v.turns = taken
		}
		v.mu.Unlock()
		if other {
			continue
		}
		for v.turn() {
		}
		v.mu.Lock()
		over := v.closed && len(v.waiting)+len(v.tasks) == 0 && !v.gather.holds()
		v.mu.Unlock()
		if over {
			v.giveUp()
			return
		}
		v.rest(false)
	}
}

// turn runs the tasks and decides the next operations; false says that there was nothing to do.
func (v *Volume) turn() bool {
	// Whoever is about to queue an operation may do so first, and share the batch.
	runtime.Gosched()
	v.mu.Lock()
	tasks := v.tasks
	v.tasks = v.spareTasks[:0]
	v.takeWaiting()
	v.mu.Unlock()
	for _, task := range tasks {
		task()
	}
	told := len(tasks) > 0
	clear(tasks)
	v.spareTasks = tasks
	if told {
		v.askAgain()
	}
	v.persist()
	if v.appendNext() || told {
		return true
	}
	v.idle()
	return false
}

// settleDelay is how long the other members may have to wait for the commit point while nothing is shipped that tells them.
const settleDelay = time.Millisecond

// idle has settle called soon after the last append. Often enough another one follows at once, which saves a message and its
// answer, or a write. What is in flight has carried to the other copies what was committed before it.
func (v *Volume) idle() {
	if !v.unsettled || v.flight != nil || v.gather.holds() {
		return
	}
	v.unsettled = false
	switch {
	case v.settling:
		return
	case v.settler == nil:
		v.settler = time.AfterFunc(settleDelay, func() { v.Post(v.settle) })
	default:
		v.settler.Reset(settleDelay)
	}
	v.settling = true
}

// settle does what is due when nothing follows: the other members learn what is committed, or, where there are none,
// the index file gets what it lacks.
func (v *Volume) settle() {
	v.settling = false
	v.carryOut(v.decider.Idle())
	if !v.shared.Load() {
		v.log.Flush(false)
		v.unflushed.Store(true)
	}
}

// Queued returns how many operations wait to be written.
func (v *Volume) Queued() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.queued()
}

func (v *Volume) queued() int { return len(v.waiting) + v.held }

// takeWaiting moves what was queued to where it is decided. v.mu is held.
func (v *Volume) takeWaiting() {
	v.queue = append(v.queue, v.waiting...)
	clear(v.waiting)
	v.waiting, v.held = v.waiting[:0], 0
}

// drop takes the first operations out of the queue.
func (v *Volume) drop(n int) {
	rest := copy(v.queue, v.queue[n:])
	clear(v.queue[rest:])
	v.queue = v.queue[:rest]
}

// Stop decides what is queued, and returns when nobody takes turns any more.
func (v *Volume) Stop() {
	v.Quit()
	<-v.stopped
}

// Quit is Stop without the wait.
func (v *Volume) Quit() {
	v.gather.close() // before others see that it is closed
	v.mu.Lock()
	v.closed = true
	v.mu.Unlock()
	v.wakeUp()
}
