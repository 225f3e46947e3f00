//go:build integration && linux

package life

import (
	"errors"
	"fmt"
	"math"
	"net/http"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"

	"weed/s3/signature"
)

// registers are objects that two clients change with conditional writes. Each has a short history, so that the check stays quick.
type registers struct {
	mu        sync.Mutex
	histories [][]porcupine.Operation
}

// A swap replaces the value from by the value to. A read has no to. The value "" is a missing object.
type swap struct{ from, to string }

type outcome int

const (
	took outcome = iota
	refused
	unknown
)

var registerModel = porcupine.NondeterministicModel{
	Init: func() []any { return []any{""} },
	Step: func(state, input, output any) []any {
		s, fits := input.(swap), state == input.(swap).from
		switch {
		case s.to == "" && fits, output == refused && !fits, output == unknown && !fits:
			return []any{state}
		case s.to != "" && output == took && fits:
			return []any{s.to}
		case output == unknown:
			return []any{state, s.to}
		}
		return nil
	},
}

const maxHistory = 60

func (r *registers) current() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.histories); n == 0 || len(r.histories[n-1]) >= maxHistory {
		r.histories = append(r.histories, nil)
	}
	return len(r.histories) - 1
}

// abandon lets the clients go on with a new register.
func (r *registers) abandon() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.histories = append(r.histories, nil)
}

func (r *registers) record(number, client int, began time.Time, s swap, result outcome) {
	op := porcupine.Operation{ClientId: client, Input: s, Output: result, Call: began.UnixNano(), Return: time.Now().UnixNano()}
	if result == unknown {
		op.Return = math.MaxInt64
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.histories[number] = append(r.histories[number], op)
}

func (r *registers) check() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	for number, history := range r.histories {
		if porcupine.CheckOperationsTimeout(registerModel.ToModel(), history, patience) == porcupine.Illegal {
			return fmt.Errorf("no order fits the conditional writes of /conditions/%d: %v", number, history)
		}
	}
	return nil
}

func (c *client) compareAndSwap() {
	s, number := c.storeOf(objectPort), c.registers.current()
	path, condition, began, seen := fmt.Sprint("/conditions/", number), "If-None-Match: *", time.Now(), ""
	switch a := s.send(objectPort, c.turn(), http.MethodGet, path, nil); a.Status {
	case http.StatusOK:
		seen, condition = string(a.Body), "If-Match: "+a.Header.Get("ETag")
	case http.StatusNotFound:
	default:
		return
	}
	c.registers.record(number, c.number, began, swap{from: seen}, took)
	c.created++
	next := swap{seen, fmt.Sprint(c.number, "-", c.created)}
	began = time.Now()
	switch a := s.send(objectPort, c.turn(), http.MethodPut, path, []byte(next.to), condition); {
	case succeeded(a):
		c.registers.record(number, c.number, began, next, took)
	case a.Status == http.StatusPreconditionFailed:
		c.registers.record(number, c.number, began, next, refused)
	case !hadNoEffect(a):
		c.registers.record(number, c.number, began, next, unknown)
	}
}

// keyLedger says for each access key whether it must work. A key whose last command has failed is left out.
type keyLedger struct {
	works  map[string]bool
	newest string
}

// changeKey creates a key, or revokes the newest one. It runs under the gate, like check.
func (c *client) changeKey() {
	if c.random.IntN(8) != 0 {
		return
	}
	k := &c.keys
	name, command := k.newest, []string{"s3.key.disable ", "s3.key.delete -yes "}[c.random.IntN(2)]+k.newest
	if k.newest = ""; name == "" || c.random.IntN(3) == 0 {
		c.created++
		name = fmt.Sprint("key", c.created)
		command, k.newest = "s3.key.create -actions=List -accessKey="+name+" -secretKey="+adminSecret+" "+name, name
	}
	if k.works == nil {
		k.works = map[string]bool{}
	}
	delete(k.works, name)
	if _, err := c.home.tryShell(command); err == nil {
		k.works[name] = k.newest == name
	} else {
		k.newest = ""
	}
}

func (k *keyLedger) check(s *store) (err error) {
	for name, works := range k.works {
		for _, gateway := range s.addresses(objectPort) {
			a := sendSigned(signature.Signer{AccessKey: name, Secret: adminSecret, Region: "us-east-1"}, gateway, http.MethodHead, "/keys", nil)
			if wrong := a.Want(map[bool]int{true: http.StatusOK, false: http.StatusForbidden}[works]); wrong != nil {
				err = errors.Join(err, fmt.Errorf("%s, which should work: %v, gets %w", name, works, wrong))
			}
		}
	}
	return err
}
