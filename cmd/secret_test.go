package cmd

import (
	"os"
	"path/filepath"
	"testing"

	"weed/internal/security/secret"
)

// weed secret > cluster.secret
func TestRedirectedSecretIsPrivate(t *testing.T) {
	file, err := os.Create(filepath.Join(t.TempDir(), "cluster.secret"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	command := newSecret()
	command.SetOut(file)
	_ = file.Chmod(0o644)
	if err = command.RunE(command, nil); err == nil {
		_, err = secret.Read(file.Name())
	}
	if err != nil {
		t.Error(err)
	}
}
