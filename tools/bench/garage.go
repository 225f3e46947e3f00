package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// garageConfig syncs metadata and data, which Garage does not do by default. Every node has a copy: three copies are the fewest with which
// Garage takes writes after the loss of a node. It has no admin port and no trace sink.
const garageConfig = `metadata_dir = "%[1]s/meta"
data_dir = "%[1]s/data"
db_engine = "lmdb"
replication_factor = %[6]d
metadata_fsync = true
data_fsync = true
compression_level = "none"
rpc_bind_addr = %[2]q
rpc_public_addr = %[2]q
rpc_secret = %[3]q

[s3_api]
api_bind_addr = %[4]q
s3_region = %[5]q
`

// startGarage runs count nodes with the bench's key and bucket.
func (b *bench) startGarage(count int) (nodes []*gateway, err error) {
	var setup [][]string
	for i := range count {
		dir, err1 := os.MkdirTemp(b.dir, "garage-")
		rpc, err2 := freeAddr()
		addr, err3 := freeAddr()
		if err := errors.Join(err1, err2, err3); err != nil {
			return nil, err
		}
		g := &gateway{name: "Garage", dir: dir}
		if err := os.WriteFile(garageFile(g), fmt.Appendf(nil, garageConfig, dir, rpc, s3Key.Secret, addr, s3Key.Region, count), 0o600); err != nil {
			return nil, err
		}
		// By default Garage logs each request, which weed does not do.
		if g.process, err = b.start(addr, "env", "RUST_LOG=warn", b.garage, "-c", garageFile(g), "server"); err != nil {
			return nil, err
		}
		node, err := b.tellGarage(g, "node", "id", "-q")
		if err != nil {
			return nil, err
		}
		if i > 0 {
			setup = append(setup, []string{"node", "connect", node})
		}
		id, _, _ := strings.Cut(node, "@")
		nodes, setup = append(nodes, g), append(setup, []string{"layout", "assign", "-z", fmt.Sprint("zone", i), "-c", "100G", id})
	}
	for _, args := range append(setup,
		[]string{"layout", "apply", "--version", "1"},
		[]string{"key", "import", "--yes", s3Key.AccessKey, s3Key.Secret},
		[]string{"bucket", "create", s3Bucket},
		[]string{"bucket", "allow", "--read", "--write", s3Bucket, "--key", s3Key.AccessKey},
	) {
		// A command fails until the nodes have learned of the previous command.
		if err := b.wait(func() error { _, err := b.tellGarage(nodes[0], args...); return err }); err != nil {
			return nil, err
		}
	}
	return nodes, b.waitReady(nodes...)
}

func garageFile(g *gateway) string { return filepath.Join(g.dir, "garage.toml") }

// tellGarage runs a command of Garage against a node, and returns its output.
func (b *bench) tellGarage(g *gateway, args ...string) (string, error) {
	var problem strings.Builder
	cmd := exec.CommandContext(b.ctx, b.garage, append([]string{"-c", garageFile(g)}, args...)...)
	cmd.Stderr = &problem
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("garage %s: %w: %s", strings.Join(args, " "), err, &problem)
	}
	return strings.TrimSpace(string(out)), nil
}
