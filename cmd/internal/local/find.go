package local

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"weed/internal/task/pause"
)

const (
	// patience is how long a server may take to describe itself.
	patience = pause.Limit
	// packageUser runs the servers of the package and of the image.
	packageUser = "weed"
	maxAnswer   = 1 << 20
)

// Find returns the only store that runs on this machine as the caller or as the package's user. Its errors say which flags help.
func Find(ctx context.Context) (Store, error) { return find(ctx, users()) }

// At returns the store whose master has this address, if it runs as the caller or as the package's user. It asks no other server.
func At(ctx context.Context, master string) (s Store, found bool) {
	for _, uid := range users() {
		if dir := dirOf(uid); checkDir(dir, uid) == nil {
			if s, err := ask(ctx, filepath.Join(dir, socketName(master))); err == nil && s.Master == master {
				return s, true
			}
		}
	}
	return Store{}, false
}

func users() []int {
	all := []int{os.Geteuid()}
	if u, err := user.Lookup(packageUser); err == nil {
		if uid, err := strconv.Atoi(u.Uid); err == nil && uid != all[0] {
			all = append(all, uid)
		}
	}
	return all
}

// All returns the stores among which Find chooses.
func All(ctx context.Context) ([]Store, error) {
	stores, _, err := list(ctx, users())
	return stores, err
}

// list also returns what helps if there is no store.
func list(ctx context.Context, uids []int) (stores []Store, advice string, err error) {
	advice = "start one with weed server, or run this command as the user of the server"
	if unit := enabledUnit(unitsDir); unit != "" { // a second server, as another user, would only hide that this one has failed
		advice = "the unit " + unit + " does not run: journalctl -e -u " + unit + " says why, and sudo systemctl start " + unit + " starts it"
	}
	for _, uid := range uids {
		sockets, err := socketsOf(uid)
		if errors.Is(err, fs.ErrPermission) {
			advice = "the package's server runs as the user " + packageUser + ", so run this command with sudo"
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			advice = err.Error()
		}
		for _, socket := range sockets {
			switch s, err := ask(ctx, socket); {
			case errors.Is(err, syscall.ECONNREFUSED), errors.Is(err, fs.ErrNotExist): // its server has ended
			case err != nil: // to go on could choose the wrong one of two stores
				return nil, "", fmt.Errorf("a server on this machine does not respond (%w): name the store with -master=host:port and -secretFile", err)
			case s.Peers == "" || !slices.ContainsFunc(stores, func(had Store) bool { return had.Peers == s.Peers && had.Secret == s.Secret }):
				stores = append(stores, s)
			}
		}
	}
	return stores, advice, nil
}

func find(ctx context.Context, uids []int) (Store, error) {
	stores, advice, err := list(ctx, uids)
	if err != nil {
		return Store{}, err
	}
	switch len(stores) {
	case 0:
		return Store{}, fmt.Errorf("no store was found on this machine: %s. For separate servers, or a store on another machine, give -master=host:port and -secretFile", advice)
	case 1:
		return stores[0], nil
	}
	var choices []string
	for _, s := range stores {
		flags := "-master=" + s.Master
		if s.SecretFile != "" {
			flags += " -secretFile=" + s.SecretFile
		}
		choices = append(choices, flags+" for the store in "+s.Dirs)
	}
	slices.Sort(choices)
	return Store{}, fmt.Errorf("%d stores run on this machine, so name one: %s", len(stores), strings.Join(choices, ", or "))
}

// unitsDir has a link for each enabled unit of systemd.
const unitsDir = "/etc/systemd/system/multi-user.target.wants"

// enabledUnit returns the package's unit that should run a master on this machine, or "".
func enabledUnit(dir string) string {
	for _, unit := range []string{"weed@server", "weed@master"} {
		if _, err := os.Lstat(filepath.Join(dir, unit+".service")); err == nil {
			return unit
		}
	}
	return ""
}

// socketsOf lists the sockets of a user's servers in this network namespace.
func socketsOf(uid int) (paths []string, err error) {
	dir := dirOf(uid)
	if err := checkDir(dir, uid); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	prefix := networkPrefix()
	for _, entry := range entries {
		if entry.Type() == fs.ModeSocket && strings.HasPrefix(entry.Name(), prefix) {
			paths = append(paths, filepath.Join(dir, entry.Name()))
		}
	}
	return paths, err
}

func ask(ctx context.Context, socket string) (s Store, err error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "unix", socket)
	if err != nil {
		return s, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Now()) })()
	err = json.NewDecoder(io.LimitReader(conn, maxAnswer)).Decode(&s)
	return s, err
}
