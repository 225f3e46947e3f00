//go:build integration

package testcluster_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"weed/internal/test/testcluster"
)

// assigns fails the test unless a master assigns now.
func assigns(t *testing.T, m *testcluster.Server) {
	t.Helper()
	expect(t, http.StatusOK, "*", http.MethodGet, m.URL("/dir/assign"), "")
}

// A second master that is started by mistake beside the only one, and stopped again, takes nothing away.
func TestMasterByMistake(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	first := c.StartMaster()
	c.StartVolume("-max=20")
	c.WaitWritable()
	second := c.StartMaster("-peers=" + testcluster.Typed(first.Addr))
	c.WaitMembers(first, second)
	expect(t, http.StatusOK, "*", http.MethodGet, first.URL("/cluster/status"), "")
	fid, ok, err := assign(second, 1)
	if !ok {
		t.Fatal("not assigned by way of the second master:", err)
	}
	testcluster.WaitFor(t, "the second master answers lookups", func() error {
		return testcluster.Do(http.MethodGet, second.URL(fmt.Sprintf("/dir/lookup?volumeId=%d", fid.Volume)), "").Want(http.StatusOK)
	})
	second.Kill()
	assigns(t, first)
	testcluster.WaitFor(t, "the first master says that the second is missing", func() error {
		a := testcluster.Do(http.MethodGet, first.URL("/cluster/status"), "")
		if !strings.Contains(string(a.Body), "MissingSeconds") || !strings.Contains(string(a.Body), "cluster.remove") {
			return fmt.Errorf("%s", a.Body)
		}
		return nil
	})
	a := expect(t, http.StatusOK, "*", http.MethodGet, first.URL("/metrics"), "")
	if want := fmt.Sprintf(`weed_master_member_votes{master="%s"} 0`, second.Addr); !strings.Contains(string(a.Body), want) {
		t.Errorf("/metrics lacks %s", want)
	}
	assigns(t, first)
	if strings.Contains(first.Log(), "is no longer the leader") {
		t.Error("the first master has lost its leadership with the second")
	}
}

// Masters that advertise names and addresses in a mixture all join.
func TestMastersOfNamesAndAddresses(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	places, _ := testcluster.Peers(t, 3)
	list := testcluster.Typed(places[0].Addr) + "," + places[1].Addr + "," + testcluster.Typed(places[2].Addr)
	for i, at := range places {
		if i != 1 {
			at.Addr = testcluster.Typed(at.Addr)
		}
		c.StartMasterAt(at, "-peers="+list)
	}
	c.WaitLeader(c.Masters...)
	c.WaitMembers(c.Masters...)
}

// A store on one machine comes up under another address and back, killed or stopped.
func TestOnlyMasterChangesItsAddress(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	master, _ := c.StartServer()
	c.WaitWritable()
	_, port, _ := net.SplitHostPort(master.Addr)
	for i, ip := range []string{"127.0.0.2", "127.0.0.1", "127.0.0.3", "127.0.0.2", "127.0.0.1"} {
		if i%2 == 0 {
			master.Term()
		} else {
			master.Kill()
		}
		master.Addr = net.JoinHostPort(ip, port)
		master.Restart("-ip=" + ip)
		testcluster.WaitFor(t, "it leads as "+master.Addr, func() error {
			status, err := master.ClusterStatus()
			if err == nil && (!status.IsLeader || status.Leader != master.Addr || len(status.Peers) > 0) {
				err = fmt.Errorf("%+v", status)
			}
			return err
		})
	}
}

// A master that lost its directory is started without -peers. It keeps quiet and says what to do, the cluster and its
// volume servers go on without it, and as it says it comes back.
func TestMasterWithoutItsDirectoryIsStartedAlone(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t)
	c.StartMasters(3)
	v := c.StartVolume("-max=20")
	c.WaitWritable()
	lost := c.WaitLeader(c.Masters...) // the one that the volume server reports to
	lost.Kill()
	wipe(t, lost)
	lost.Restart("-peers=")
	others := c.Others(lost)
	leader := c.WaitLeader(others...)
	testcluster.WaitFor(t, "the lost master says what to do", func() error {
		a := testcluster.Do(http.MethodGet, lost.URL("/dir/assign"), "")
		if a.Status != http.StatusServiceUnavailable || !strings.Contains(string(a.Body), "start it with -peers=") {
			return a.Err()
		}
		return nil
	})
	joined(t, c, leader, time.Now())
	waitAssigns(t, leader)
	if strings.Contains(v.Log(), "switches to another cluster") {
		t.Error("the volume server has followed a master without its directory")
	}
	lost.Kill()
	wipe(t, lost)
	lost.Restart("-peers=" + testcluster.Typed(leader.Addr))
	c.WaitMembers(c.Masters...)
	waitAssigns(t, lost)
}

// A server with volumes that is given the master of another store keeps out of that one.
func TestWrongMasterForAMoment(t *testing.T) {
	t.Parallel()
	home, other := startKnown(t, 1), startKnown(t, 1)
	s := home.holders[0]
	s.Term()
	s.Restart("-mserver=" + other.master.Addr)
	testcluster.WaitFor(t, "the server says what is wrong", func() error {
		if !strings.Contains(s.Log(), "Correct -dir or -master") {
			return errors.New("not yet")
		}
		return nil
	})
	if a := testcluster.Do(http.MethodGet, other.master.URL("/dir/status"), ""); a.Status != http.StatusOK || strings.Contains(string(a.Body), s.Addr) {
		t.Errorf("the other master says %d %s", a.Status, a.Body)
	}
	s.Term()
	s.Restart("-mserver=" + home.master.Addr)
	readLast(t, home.master, map[string]string{home.fid: "old"})
	expect(t, http.StatusNotFound, "*", http.MethodGet, home.master.URL("/dir/lookup?volumeId=999"), "") // it waits for nobody
}
