package main

import (
	"errors"
	"syscall"
	"time"
)

// turnTime is short against the seconds in which a shared machine changes its speed, and long against a request.
const turnTime = 50 * time.Millisecond

// A job is a load for wrk, and the servers that work for it.
type job struct {
	addr, script string
	servers      []*process
}

// costsInTurns returns the microseconds of processor time per request that the servers of each job spend together. The jobs take
// short turns, and all other load generators are stopped meanwhile. That shows differences of a few percent, which are lost in the
// noise when one load follows another.
func (b *bench) costsInTurns(jobs []job, connections int) ([]float64, error) {
	total := time.Duration(len(jobs)) * b.duration
	runs, before := make([]*wrkRun, len(jobs)), make([]time.Duration, len(jobs))
	for i, j := range jobs {
		var err error
		if before[i], err = j.cpu(); err != nil {
			return nil, err
		}
		if runs[i], err = b.startWrk(j.addr, j.script, connections, 2*total+time.Minute); err != nil {
			return nil, err
		}
		defer runs[i].signal(syscall.SIGKILL) // after an error it must not stay behind, stopped
		runs[i].signal(syscall.SIGSTOP)
	}
	for turn := range int(total / turnTime) {
		r := runs[turn%len(runs)]
		r.signal(syscall.SIGCONT)
		time.Sleep(turnTime)
		r.signal(syscall.SIGSTOP)
	}
	costs := make([]float64, len(jobs))
	for i, r := range runs {
		r.signal(syscall.SIGCONT)
		time.Sleep(turnTime)     // its main thread is asleep again by then, and takes the next signal
		r.signal(syscall.SIGINT) // wrk ends and reports
		l, err := r.wait()
		if err == nil && l.failed > 0 {
			err = requestsFailed(l)
		}
		after, bad := jobs[i].cpu()
		if err = errors.Join(err, bad); err != nil {
			return nil, err
		}
		costs[i] = float64((after - before[i]).Microseconds()) / l.requests
	}
	return costs, nil
}

// signal sends one to wrk. If that has ended, wait says why.
func (r *wrkRun) signal(s syscall.Signal) { _ = r.cmd.Process.Signal(s) }

func (j job) cpu() (total time.Duration, err error) {
	for _, p := range j.servers {
		used, bad := p.cpu()
		total, err = total+used, errors.Join(err, bad)
	}
	return total, err
}
