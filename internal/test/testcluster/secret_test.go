//go:build integration

package testcluster_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/client"
	"weed/internal/security/secret"
	"weed/internal/security/trust"
	"weed/internal/test/testcluster"
)

// stranger is a client at another address than those on the white list.
var stranger = &http.Client{Timeout: time.Minute, Transport: &http.Transport{
	DisableKeepAlives: true,
	DialContext:       (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}).DialContext,
}}

// tokensWork writes and deletes blobs like a client of SeaweedFS at a listed address.
func tokensWork(t *testing.T, m *testcluster.Server) {
	t.Helper()
	do := func(want int, method, url, body string, headers ...string) testcluster.Answer {
		t.Helper()
		a := testcluster.Do(method, url, body, headers...)
		if err := a.Want(want); err != nil {
			t.Error(err)
		}
		return a
	}
	var given testcluster.Answer
	testcluster.WaitFor(t, "the master assigns", func() error {
		given = testcluster.Do("GET", m.URL("/dir/assign?count=2"), "")
		return given.Want(200)
	})
	token, fid := given.Header.Get("Authorization"), given.Field(t, "fid")
	at := "http://" + given.Field(t, "url") + "/" + fid
	do(401, "PUT", at, "x")
	for _, url := range []string{at, at + "_1"} {
		do(201, "PUT", url, "x", "Authorization: "+token)
	}
	do(401, "PUT", at+"_2", "x", "Authorization: "+token)
	token = do(200, "GET", m.URL("/dir/lookup?fileId="+fid), "").Header.Get("Authorization")
	do(401, "DELETE", at+"_1", "", "Authorization: "+token)
	do(202, "DELETE", at, "", "Authorization: "+token)
	resp, err := stranger.Get(m.URL("/dir/lookup?fileId=" + fid))
	if err != nil {
		t.Fatal(err)
	}
	_ = resp.Body.Close()
	if resp.StatusCode != 200 || resp.Header.Get("Authorization") != "" {
		t.Errorf("a stranger gets %d with the token %q", resp.StatusCode, resp.Header.Get("Authorization"))
	}
}

// askStranger returns status and body.
func askStranger(t *testing.T, method, url string) (int, string) {
	t.Helper()
	r, err := http.NewRequest(method, url, strings.NewReader("x"))
	if err != nil {
		t.Fatal(err)
	}
	resp, err := stranger.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

// TestSecret gives a running open cluster a secret, server by server. Every step leaves it working for a client that has the
// secret. At its end a client without can look up volumes, read blobs and ask for health, and nothing else.
func TestSecret(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "cluster.secret")
	if err := secret.Write(file, secret.New()); err != nil {
		t.Fatal(err)
	}
	c := testcluster.New(t)
	c.StartMasters(3, "-defaultReplication=001", "-whiteList=127.0.0.1")
	for range 2 {
		c.StartVolume("-fsync=never", "-max=20", "-whiteList=127.0.0.1")
	}
	filer := c.StartFiler()
	c.WaitWritable()

	known, err := trust.Open(file, trust.Optional, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	var masters []string
	for _, m := range c.Masters {
		masters = append(masters, m.Addr)
	}
	var fids []string
	works := func(step string, known *trust.Trust) {
		t.Helper()
		tool, err := client.New(client.Config{Masters: masters, Trust: known})
		if err != nil {
			t.Fatal(err)
		}
		defer tool.Close()
		testcluster.WaitFor(t, "the cluster takes and deletes blobs, "+step, func() error {
			ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
			defer cancel()
			kept, err := tool.Submit(ctx, client.AssignOptions{}, &client.Blob{Data: []byte(step)})
			if err != nil {
				return err
			}
			gone, err := tool.Submit(ctx, client.AssignOptions{}, &client.Blob{Data: []byte(step)})
			if err == nil {
				_, err = tool.Delete(ctx, gone.FID)
			}
			if err == nil {
				_, err = tool.ClusterStatus(ctx)
			}
			fids = append(fids, kept.FID)
			return err
		})
		testcluster.WaitFor(t, "the filer takes files, "+step, func() error {
			return testcluster.Do(http.MethodPut, filer.URL("/a.txt"), step).Want(http.StatusCreated)
		})
	}
	works("open", nil)
	servers := append(append([]*testcluster.Server{filer}, c.Masters...), c.Volumes...)
	for i, s := range servers {
		s.Term()
		s.Restart("-secretFile="+file, "-secretOptional")
		works(fmt.Sprint("with the secret on ", i+1, " servers"), known)
	}
	testcluster.WaitFor(t, "clients of the filer need no key", func() error {
		if out, code := weed(t, "shell", "-secretFile="+file, "-master="+masters[0], "-c", "user.set -actions=Admin:/ anonymous"); code != 0 {
			return errors.New(out)
		}
		return nil
	})
	for i, s := range servers {
		s.Term()
		s.Restart("-secretOptional=false")
		works(fmt.Sprint("closed on ", i+1, " servers"), known)
	}
	if known, err = client.ReadSecret(file); err != nil {
		t.Fatal(err)
	}
	works("closed", known)

	for _, fid := range fids {
		volume, _, _ := strings.Cut(fid, ",")
		status, body := askStranger(t, http.MethodGet, c.Masters[0].URL("/dir/lookup?volumeId="+volume))
		if status != http.StatusOK {
			t.Fatalf("look up %s: %d %s", fid, status, body)
		}
		if status, body = askStranger(t, http.MethodGet, c.Masters[1].URL("/"+fid)); status != http.StatusOK {
			t.Errorf("read %s: %d %s", fid, status, body)
		}
	}
	for _, m := range c.Masters { // of which one leads
		tokensWork(t, m)
	}
	m, v := c.Masters[2], c.Volumes[0]
	for _, request := range []string{
		"GET " + m.URL("/dir/assign"), "POST " + m.URL("/submit"), "POST " + m.URL("/delete"), "GET " + m.URL("/vol/grow?count=1"),
		"GET " + m.URL("/dir/status"), "POST " + m.URL("/internal/heartbeat"), "POST " + m.URL("/cluster/transfer"), "GET " + m.URL("/metrics"),
		"PUT " + v.URL("/"+fids[0]), "DELETE " + v.URL("/"+fids[0]), "GET " + v.URL("/status"), "POST " + v.URL("/internal/volume/create"),
	} {
		method, url, _ := strings.Cut(request, " ")
		if status, body := askStranger(t, method, url); status != http.StatusUnauthorized && status != http.StatusForbidden {
			t.Errorf("%s: %d %s", request, status, body)
		}
	}
	for _, s := range servers {
		s.Term()
		s.Restart("-readTokens")
	}
	works("with tokens to read", known)
	reader, err := client.New(client.Config{Masters: masters, Trust: known})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	testcluster.WaitFor(t, "blobs are read with tokens", func() error {
		_, _, err := reader.Get(context.Background(), fids[0], nil)
		sent := testcluster.Do(http.MethodGet, m.URL("/"+fids[0]), "") // from a listed address
		return errors.Join(err, testcluster.Do(http.MethodGet, filer.URL("/a.txt"), "").Want(http.StatusOK),
			testcluster.Do(http.MethodGet, sent.Header.Get("Location"), "").Want(http.StatusOK))
	})
	if status, body := askStranger(t, http.MethodGet, m.URL("/"+fids[0])); status != http.StatusUnauthorized {
		t.Errorf("a stranger reads: %d %s", status, body)
	}
	outsider, err := client.New(client.Config{Masters: masters, Trust: trust.New(secret.New(), trust.Required)})
	if err != nil {
		t.Fatal(err)
	}
	defer outsider.Close()
	if _, err := outsider.ClusterStatus(context.Background()); !errors.Is(err, trust.ErrStranger) || !strings.Contains(err.Error(), "a different cluster secret") {
		t.Errorf("another secret: %v", err)
	}
	text, err := secret.Read(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range servers {
		if strings.Contains(s.Log(), text.Text()) {
			t.Error("a log has the secret")
		}
	}
}
