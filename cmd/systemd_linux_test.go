//go:build integration

package cmd

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"weed/cmd/internal/diskset"
	"weed/internal/security/secret"
	"weed/internal/test/freeport"
)

// startUnit starts a server as systemd does, and reports whether the server has sent READY before its end.
func startUnit(t *testing.T, line string) (p *process, ready bool) {
	t.Helper()
	address := &net.UnixAddr{Net: "unixgram", Name: fmt.Sprint("@", scratch, "/", freeport.Port(t))}
	systemd, err := net.ListenUnixgram(address.Net, address)
	if err != nil {
		t.Fatal(err)
	}
	defer systemd.Close()
	command := exec.Command(build(t), strings.Fields(line)...)
	command.Env = append(os.Environ(), "NOTIFY_SOCKET="+address.Name)
	p = launch(t, command)
	go func(done chan struct{}) {
		<-done
		systemd.WriteTo([]byte("ended"), address)
	}(p.done)
	systemd.SetDeadline(time.Now().Add(patience))
	for message := make([]byte, 100); ; {
		n, err := systemd.Read(message)
		if err != nil {
			t.Fatal(err)
		}
		if text := string(message[:n]); !strings.HasPrefix(text, "EXTEND_TIMEOUT_USEC=") {
			return p, text == "READY=1"
		}
	}
}

func TestNoReadyWithAFileThatCannotBeOpened(t *testing.T) {
	for _, file := range []string{"filer/filer.db", "master/raft/raft.db", ".weed.id"} {
		s := newS3Store(t)
		mkdirs(t, s.dir, file) // unlike another owner, this also stops root
		if _, ready := startUnit(t, strings.Join(s.flags, " ")); ready {
			t.Errorf("READY without %s", file)
		}
	}
}

func TestReadyComesWithOpenPortsAndNeedsNoQuorum(t *testing.T) {
	t.Setenv("WEED_SECRET", diskset.SecretText(secret.New()))
	const server, disks = "server -s3 -master.port=MASTER -volume.port=VOLUME -s3.port=GATEWAY", " -disks=DIR/d{1...3} -disks.sameDevice"
	peers := " -peers=127.0.0.1:MASTER," + freeport.Addr(t) + "," + freeport.Addr(t)
	for _, c := range []struct{ line, open string }{
		{server + " -dir=DIR", "MASTER VOLUME GATEWAY"},
		{server + disks, "MASTER VOLUME GATEWAY"},
		{server + " -dir=DIR" + peers, "MASTER VOLUME"},
		{server + disks + peers, "MASTER VOLUME"},
		{"master -mdir=DIR -port=MASTER" + peers, "MASTER"},
		{"volume -dir=DIR -port=VOLUME -master=127.0.0.1:MASTER", "VOLUME"},
		{"s3 -dir=DIR -port=GATEWAY -master=127.0.0.1:MASTER", ""},
	} {
		dir := t.TempDir()
		mkdirs(t, dir, "d1", "d2", "d3")
		fill := strings.NewReplacer("DIR", dir, "MASTER", fmt.Sprint(freeport.Ports(t, 4)), "VOLUME", fmt.Sprint(freeport.Ports(t, 3)),
			"GATEWAY", fmt.Sprint(freeport.Port(t))).Replace
		p, ready := startUnit(t, fill(c.line))
		if !ready {
			t.Fatalf("%s: no READY", c.line)
		}
		for port := range strings.FieldsSeq(fill(c.open)) {
			conn, err := net.Dial("tcp", "127.0.0.1:"+port)
			if err != nil {
				t.Fatalf("%s: %v", c.line, err)
			}
			conn.Close()
		}
		p.stop(t)
	}
}
