package main

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"weed/internal/test/testcluster"
	"weed/internal/test/testfiles"
	"weed/s3/request"
	"weed/s3/signature"
)

func TestMain(m *testing.M) { testcluster.Main(m) }

const identities = `{"identities": [{"name": "app", "credentials": [{"accessKey": "app", "secretKey": "the secret of app"}], "actions": ["Admin"]}]}`

// TestBinaryKeepsItsData is the only test of "make test" that runs the real binary. It stores a blob, a file and an object,
// and reads them after a kill and after a clean stop.
func TestBinaryKeepsItsData(t *testing.T) {
	filer, gateway := testcluster.FreeAddr(t), testcluster.FreeAddr(t)
	port := func(addr string) string { return addr[strings.LastIndex(addr, ":")+1:] }
	config := testfiles.Write(t, filepath.Join(t.TempDir(), "s3.json"), []byte(identities))
	c := testcluster.New(t)
	master, volume := c.StartServer("-filer", "-filer.port="+port(filer), "-s3", "-s3.port="+port(gateway), "-s3.config="+config)
	awaitReady := func() {
		c.WaitWritable()
		for _, addr := range []string{filer, gateway} {
			testcluster.WaitFor(t, addr+" is ready", func() error {
				return testcluster.Do(http.MethodGet, "http://"+addr+"/readyz", "").Want(http.StatusOK)
			})
		}
	}
	send := func(status int, method, addr, target, body string) []byte {
		t.Helper()
		var headers []string
		if addr == gateway {
			headers = sign(t, method, addr, target)
		}
		response := testcluster.Do(method, "http://"+addr+target, body, headers...)
		if err := response.Want(status); err != nil {
			t.Fatal(err)
		}
		return response.Body
	}

	awaitReady()
	var assigned struct{ FID string }
	if err := json.Unmarshal(send(http.StatusOK, http.MethodGet, master.Addr, "/dir/assign", ""), &assigned); err != nil {
		t.Fatal(err)
	}
	content := string(testfiles.Noise(100_000)) // too large for a row of the metadata, so that each kind uses a volume
	targets := map[string]string{volume.Addr: "/" + assigned.FID, filer: "/docs/file", gateway: "/photos/object"}
	send(http.StatusOK, http.MethodPut, gateway, "/photos", "")
	for addr, status := range map[string]int{volume.Addr: http.StatusCreated, filer: http.StatusCreated, gateway: http.StatusOK} {
		send(status, http.MethodPut, addr, targets[addr], addr+content)
	}

	restartAndRead := func(after string) {
		master.Restart()
		awaitReady()
		for addr, target := range targets {
			if got := send(http.StatusOK, http.MethodGet, addr, target, ""); string(got) != addr+content {
				t.Errorf("after %s, %s has %d other bytes", after, target, len(got))
			}
		}
	}
	master.Kill()
	restartAndRead("a kill")
	if code := master.Term(); code != 0 {
		t.Errorf("exit code %d after SIGTERM", code)
	}
	restartAndRead("a stop")
}

// sign returns the headers of an S3 request.
func sign(t *testing.T, method, host, target string) (headers []string) {
	head := request.Head{Method: method, Host: host}
	head.SetTarget(target)
	signer := signature.Signer{Region: "us-east-1", AccessKey: "app", Secret: "the secret of app"}
	if _, err := signer.Sign(&head, "UNSIGNED-PAYLOAD", time.Now()); err != nil {
		t.Fatal(err)
	}
	for _, field := range head.Fields {
		headers = append(headers, field.Name+": "+field.Value)
	}
	return headers
}
