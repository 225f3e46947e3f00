package voltest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"weed/internal/disk/vfs"
	"weed/internal/wire"
	"weed/storage"
	"weed/volume"
)

// This file is the adapter: all that the tests of volumes on failing disks know of the packages below them. A volume is
// opened by a volume server on a file system of the test's choice, and used over HTTP, by clients' requests and by masters' orders.

const (
	volumeID = 7
	cookie   = 0x637037d6
	diskDir  = "/d"
	// patience bounds every wait; nothing depends on how far below it things happen.
	patience = time.Minute
	// createTime is how long copies of a new volume may take to be in sync. On a disk that fails for good they never are.
	createTime = 10 * time.Second
	// lease is how long the servers of copies wait before they leave one out. One that is late on a busy machine is left out.
	lease = 2 * time.Second
	// pollEvery is how often a test looks whether something has happened.
	pollEvery = 20 * time.Millisecond
)

// outcome is what a client knows of a request that changes a volume.
type outcome string

const (
	done    outcome = "done"
	absent  outcome = "absent"  // nothing is there that could be deleted
	refused outcome = "refused" // it has changed nothing, and never will
	broken  outcome = "broken"  // the same, if the disk was able to take it back
	unknown outcome = "unknown"
)

// site is one volume with its copies, each on a server and a disk of its own, and the masters' record of it.
type site struct {
	master  *master
	servers []*server
	http    *http.Client
}

type server struct {
	name string // by which masters and the other servers know it, wherever it is
	addr string
	stop func() error
}

// names are those of the servers, which nobody else has: addresses where nothing listens.
var names = []string{"127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"}

// openSite starts a server on each disk, at these addresses. If the masters have no record of the volume it is made; what is left of an
// earlier try goes first. The error is that of making it, or of a server that does not start.
func openSite(m *master, addrs []string, disks []vfs.FS) (*site, error) {
	s := &site{master: m, http: newClient()}
	m.serve(addrs)
	for i, disk := range disks {
		started, err := s.start(names[i], addrs[i], disk)
		if err != nil {
			return nil, errors.Join(err, s.close())
		}
		s.servers = append(s.servers, started)
	}
	if m.get().Epoch > 0 {
		return s, nil
	}
	if slices.ContainsFunc(s.servers, s.has) {
		// Masters never use an id twice, but these tests do. The servers restart, or else a message about the deleted volume that is still
		// under way would give its later epoch to the new volume.
		if err := errors.Join(s.deleteCopies(), s.close()); err != nil {
			return nil, err
		}
		return openSite(m, addrs, disks)
	}
	if err := s.create(); err != nil {
		return nil, errors.Join(err, s.close())
	}
	return s, nil
}

func newClient() *http.Client {
	return &http.Client{Timeout: patience, Transport: &http.Transport{MaxIdleConnsPerHost: 16}}
}

func (s *site) deleteCopies() error {
	for _, at := range s.servers {
		if s.has(at) {
			if err := s.order(at, wire.PathVolumeDelete, wire.DeleteVolume{ID: volumeID}, nil); err != nil {
				return err
			}
		}
	}
	return nil
}

func (s *site) create() error {
	n := len(s.servers)
	first := wire.VolumeConfig{ID: volumeID, Epoch: 1, Primary: names[0], Members: names[:n], Copies: n}
	s.master.set(first)
	for _, at := range s.servers {
		order := wire.CreateVolume{ID: volumeID, Replication: fmt.Sprintf("00%d", n-1), Config: &first}
		if err := s.order(at, wire.PathVolumeCreate, order, nil); err != nil {
			return err
		}
	}
	// Masters give out keys when the copies are in sync. Before that one on a full disk may have kept nothing of its configuration.
	return within(createTime, s.inSync)
}

func (s *site) has(at *server) bool {
	_, err := s.standing(at)
	return err == nil
}

// standing tells how a copy is.
func (s *site) standing(at *server) (is wire.ReplicationStatus, err error) {
	return is, s.ask(at, wire.PathReplicationStatus, &is)
}

func (s *site) start(name, addr string, disk vfs.FS) (*server, error) {
	v, err := volume.New(volume.Config{
		Bind: addr, URL: name, PublicURL: addr, FS: disk, Dirs: []storage.Directory{{Path: diskDir, MaxVolumes: 7}}, Masters: []string{s.master.addr()},
		Lease: lease, FileSizeLimitBytes: 8 << 20, UploadBudgetBytes: 32 << 20,
	})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- v.Run(ctx) }()
	started := &server{name: name, addr: addr, stop: sync.OnceValue(func() error { cancel(); return <-ended })}
	up := make(chan struct{})
	go func() {
		defer close(up)
		_, _ = v.Addr(ctx) // its error is that ctx has ended
	}()
	select {
	case <-up:
		return started, nil
	case err := <-ended:
		cancel()
		<-up
		return nil, err
	}
}

// close ends all servers, and returns what they complain of.
func (s *site) close() error {
	errs := make([]error, len(s.servers))
	var group sync.WaitGroup
	for i, at := range s.servers {
		group.Go(func() { errs[i] = at.stop() })
	}
	group.Wait()
	s.http.CloseIdleConnections()
	s.master.Close()
	return errors.Join(errs...)
}

// put stores a blob, and remove deletes one. Any server takes them.
func (s *site) put(at *server, key uint64, data string) outcome {
	return s.write(at, http.MethodPut, key, data)
}

func (s *site) remove(at *server, key uint64) outcome { return s.write(at, http.MethodDelete, key, "") }

func (s *site) write(at *server, method string, key uint64, data string) outcome {
	status, _, err := s.do(method, fmt.Sprintf("http://%s/%d,%x%08x", at.addr, volumeID, key, cookie), data)
	switch {
	case err != nil || status == http.StatusGatewayTimeout:
		return unknown
	case status/100 == 2:
		return done
	case status == http.StatusNotFound:
		return absent
	case status == http.StatusInternalServerError:
		return broken
	}
	return refused
}

// get returns what a copy has under a key; ok is false if it is nothing.
func (s *site) get(at *server, key uint64) (data string, ok bool, err error) {
	status, body, err := s.do(http.MethodGet, fmt.Sprintf("http://%s/%d,%x%08x", at.addr, volumeID, key, cookie), "")
	switch {
	case err != nil:
		return "", false, err
	case status == http.StatusNotFound:
		return "", false, nil
	case status != http.StatusOK:
		return "", false, fmt.Errorf("status %d: %s", status, body)
	}
	return string(body), true, nil
}

// list returns all that each copy has: the blobs' checksums, which were compared with the bytes, by their keys.
func (s *site) list() (all []map[uint64]uint32, err error) {
	pages := make([]wire.NeedlePage, len(s.servers))
	err = eventually(func() error { // a server that is late on a busy machine is left out, and does not answer
		err := s.join()
		for i, at := range s.servers {
			pages[i] = wire.NeedlePage{}
			err = errors.Join(err, s.ask(at, wire.PathVolumeNeedles+"?verify=true", &pages[i]))
		}
		return err
	})
	for i, page := range pages {
		all = append(all, map[uint64]uint32{})
		for _, n := range page.Needles {
			if all[i][n.Key] = n.CRC; n.Damage != "" || n.Cookie != cookie {
				err = errors.Join(err, fmt.Errorf("copy %d, key %d, cookie %x: %s", i, n.Key, n.Cookie, n.Damage))
			}
		}
	}
	return all, err
}

// compact has all copies compacted alike, as masters do. Those that lag behind one follow that.
func (s *site) compact() error {
	furthest, alike, err := s.compacted()
	if err != nil {
		return err
	}
	order := wire.VacuumVolume{ID: volumeID, Revision: furthest.Revision, Survey: len(s.servers) > 1}
	if alike {
		planned, err := s.vacuum(s.servers[0], order)
		if err != nil || planned == nil {
			return err
		}
		furthest = *planned
	}
	for i := range s.servers { // the first comes last: from it the others are mended
		at := s.servers[len(s.servers)-1-i]
		if _, err := s.vacuum(at, wire.VacuumVolume{ID: volumeID, Follow: &furthest}); err != nil {
			return err
		}
	}
	return nil
}

// compacted returns how the copy is compacted that is ahead of the others, and whether all are alike.
func (s *site) compacted() (furthest wire.Origin, alike bool, err error) {
	alike = true
	for i, at := range s.servers {
		var is wire.VacuumStatus
		if err := s.ask(at, wire.PathVolumeVacuum, &is); err != nil {
			return furthest, false, err
		}
		alike = alike && (i == 0 || is.Origin == furthest)
		if is.Origin.Floor > furthest.Floor || is.Origin.Floor == furthest.Floor && is.Origin.Revision > furthest.Revision {
			furthest = is.Origin
		}
	}
	return furthest, alike, nil
}

func (s *site) vacuum(at *server, order wire.VacuumVolume) (planned *wire.Origin, err error) {
	status := wire.VacuumStatus{Running: true}
	for status.Running {
		status = wire.VacuumStatus{}
		if err := s.order(at, wire.PathVolumeVacuum, order, &status); err != nil {
			return nil, err
		}
	}
	if status.Error != "" {
		return nil, errors.New(status.Error)
	}
	return status.Planned, nil
}

// join has all copies brought to the same log, those that were left out, too, and waits until they are in sync and nothing is
// under way.
func (s *site) join() error { return eventually(s.inSync) }

// inSync orders what is missing, and returns an error until it is done.
func (s *site) inSync() error {
	in := s.master.get()
	lengths := map[int64]bool{}
	var errs []error
	for _, at := range s.servers {
		if !slices.Contains(in.Members, at.name) {
			for _, primary := range s.servers { // the others refuse it
				_ = s.order(primary, wire.PathVolumeCopies, wire.ChangeCopies{ID: volumeID, Add: at.name}, nil)
			}
			return fmt.Errorf("%s is none of %v", at.name, in.Members)
		}
		is, err := s.standing(at)
		if lengths[is.Length] = true; err != nil || !is.InSync || is.Committed != is.Length || is.Epoch != in.Epoch {
			errs = append(errs, fmt.Errorf("%s of %+v: %+v, %v", at.name, in, is, err))
		}
	}
	if errs != nil {
		return errors.Join(errs...)
	}
	_, alike, err := s.compacted()
	if err == nil && !alike {
		err = errors.Join(s.compact(), errors.New("the copies were not compacted alike"))
	}
	if err == nil && len(lengths) > 1 {
		err = fmt.Errorf("the copies have lengths %v", lengths)
	}
	return err
}

// logs returns the log of each copy as it is on its disk.
func logs(disks []*vfs.Mem) (all []string, err error) {
	for _, disk := range disks {
		f, err := disk.OpenFile(fmt.Sprintf("%s/%d.dat", diskDir, volumeID), os.O_RDONLY, 0)
		if err != nil {
			return nil, err
		}
		text, err := io.ReadAll(io.NewSectionReader(f, 0, 1<<30))
		if err = errors.Join(err, f.Close()); err != nil {
			return nil, err
		}
		all = append(all, string(text))
	}
	return all, nil
}

// eventually tries until there is no error, and returns the last one after a long time.
func eventually(try func() error) error { return within(patience, try) }

func within(limit time.Duration, try func() error) error {
	tick := time.NewTicker(pollEvery)
	defer tick.Stop()
	for end := time.Now().Add(limit); ; <-tick.C {
		if err := try(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

// ask reads what a server tells of the volume.
func (s *site) ask(at *server, path string, answer any) error {
	path, query, _ := strings.Cut(path, "?")
	status, body, err := s.do(http.MethodGet, fmt.Sprintf("http://%s%s?volumeId=%d&%s", at.addr, path, volumeID, query), "")
	if err == nil && status != http.StatusOK {
		err = fmt.Errorf("%s: status %d: %s", path, status, body)
	}
	if err != nil {
		return err
	}
	return json.Unmarshal(body, answer)
}

// order sends a master's order.
func (s *site) order(at *server, path string, order, answer any) error {
	text, err := json.Marshal(order)
	if err != nil {
		return err
	}
	status, body, err := s.do(http.MethodPost, "http://"+at.addr+path, string(text))
	switch {
	case err != nil:
		return err
	case status != http.StatusOK:
		return fmt.Errorf("%s: status %d: %s", path, status, body)
	case answer == nil:
		return nil
	}
	return json.Unmarshal(body, answer)
}

func (s *site) do(method, url, body string) (status int, answer []byte, err error) {
	r, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	a, err := s.http.Do(r)
	if err != nil {
		return 0, nil, err
	}
	defer a.Body.Close()
	answer, err = io.ReadAll(a.Body)
	return a.StatusCode, answer, err
}

// master stands for the masters: it takes in servers, and keeps who holds the volume.
type master struct {
	*httptest.Server
	places wire.Places // where the servers are

	mu     sync.Mutex // guards config
	config wire.VolumeConfig
}

// serve begins to answer, and says where the servers are.
func (m *master) serve(addrs []string) {
	m.places = wire.Places{Hash: 1, Addresses: map[string]string{}}
	for i, addr := range addrs {
		m.places.Addresses[names[i]] = addr
	}
	m.Server = httptest.NewServer(m)
}

func (m *master) addr() string { return m.Listener.Addr().String() }

func (m *master) get() wire.VolumeConfig {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.config
}

func (m *master) set(c wire.VolumeConfig) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.config = c
}

func (m *master) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var answer any
	m.mu.Lock()
	defer m.mu.Unlock()
	switch r.URL.Path {
	case wire.PathHeartbeat:
		reply := wire.HeartbeatReply{Leader: m.addr(), Places: &m.places}
		if m.config.Epoch > 0 {
			reply.Configs = []wire.VolumeConfig{m.config}
		}
		answer = reply
	case wire.PathConfigure: // a compare-and-swap
		var next wire.VolumeConfig
		if err := json.NewDecoder(r.Body).Decode(&next); err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		if next.Epoch == m.config.Epoch+1 {
			next.Copies = m.config.Copies
			m.config = next
		}
		answer = m.config
	case wire.PathCommands:
		answer = wire.KnownCommands{Kinds: 14}
	default:
		http.NotFound(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(answer)
}
