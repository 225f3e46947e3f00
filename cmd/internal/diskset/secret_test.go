package diskset

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"weed/internal/security/secret"
)

// editSecret writes the file on some disks, as an operator does.
func editSecret(t *testing.T, paths []string, lines ...string) {
	t.Helper()
	for _, path := range paths {
		must(t, os.WriteFile(filepath.Join(path, SecretName), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	}
}

func wantSecret(t *testing.T, s *secret.Secret, lines ...string) {
	t.Helper()
	if got := strings.Fields(SecretText(s)); !slices.Equal(got, lines) {
		t.Fatalf("the secret has the lines %q, want %q", got, lines)
	}
}

func wantSecretOn(t *testing.T, paths []string, lines ...string) {
	t.Helper()
	for _, path := range paths {
		s, err := secret.Read(filepath.Join(path, SecretName))
		must(t, err)
		wantSecret(t, s, lines...)
	}
}

// unmount leaves a path that can't be used.
func unmount(t *testing.T, path string) (mount func()) {
	t.Helper()
	must(t, os.Rename(path, path+"-away"))
	must(t, os.WriteFile(path, nil, 0o600))
	return func() {
		must(t, os.Remove(path))
		must(t, os.Rename(path+"-away", path))
	}
}

func TestSecondLineOfTheSecretStays(t *testing.T) {
	for name, late := range map[string]int{"a disk that was edited is late": 3, "a disk that was not edited is late": 0} {
		t.Run(name, func(t *testing.T) {
			first, paths := machine(t)
			old, fresh := first.Secret().Text(), secret.New().Text()
			editSecret(t, paths[1:], fresh, old)
			mount := unmount(t, paths[late])
			s := reopen(t, paths...)
			wantSecret(t, s.Secret(), fresh, old)
			s.Renew(t.Context(), 1) // the layout changes
			mount()
			s.Refresh(t.Context())
			wantSecretOn(t, paths, fresh, old)
			wantSecret(t, reopen(t, paths...).Secret(), fresh, old)
		})
	}
}

func TestLineOfOneLateDiskIsNotLost(t *testing.T) {
	first, paths := machine(t)
	old, one, other := first.Secret().Text(), secret.New().Text(), secret.New().Text()
	editSecret(t, paths[:1], old, one)
	editSecret(t, paths[1:], old, other)
	mount := unmount(t, paths[0])
	s := reopen(t, paths...)
	mount()
	s.Refresh(t.Context())
	reopen(t, paths...)
	wantSecretOn(t, paths, old, other, one)
}

func TestEditWhileTheServerRunsStays(t *testing.T) {
	s, paths := machine(t)
	old, fresh := s.Secret().Text(), secret.New().Text()
	editSecret(t, paths, fresh, old)
	s.Renew(t.Context(), 0)
	wantSecretOn(t, paths, fresh, old)
}

func TestOperatorRemovesALine(t *testing.T) {
	first, paths := machine(t)
	old, fresh := first.Secret().Text(), secret.New().Text()
	editSecret(t, paths, fresh, old)
	reopen(t, paths...)

	editSecret(t, paths[1:], fresh)
	wantSecret(t, reopen(t, paths...).Secret(), fresh, old) // one disk still has the line
	mount := unmount(t, paths[0])
	editSecret(t, paths[1:], fresh)
	wantSecret(t, reopen(t, paths...).Secret(), fresh)

	mount()
	wantSecret(t, survey(t, paths...).Secret(), fresh)
	reopen(t, paths...)
	wantSecretOn(t, paths, fresh)
	if text, _ := os.ReadFile(filepath.Join(paths[0], SecretName)); !strings.Contains(string(text), "# "+old) {
		t.Errorf("the disk that was away has lost its line: %s", text)
	}

	editSecret(t, paths[2:3], fresh, old) // for an older backup
	reopen(t, paths...)
	wantSecretOn(t, paths, fresh, old)
}

// The machine starts with only a disk that has missed the new line, and that disk's layout becomes the latest.
func TestOutdatedDiskRemovesNoLine(t *testing.T) {
	first, paths := machine(t)
	old, fresh := first.Secret().Text(), secret.New().Text()
	editSecret(t, paths[1:], fresh, old)
	reopen(t, paths[1:]...)
	alone := reopen(t, paths[0])
	for range 3 {
		alone.Renew(t.Context(), 0)
	}
	reopen(t, paths...)
	wantSecretOn(t, paths, old, fresh)
}

func TestMistypedSecretIsKeptAsAComment(t *testing.T) {
	first, paths := machine(t)
	old, mistyped := first.Secret().Text(), secret.New().Text()[1:]
	editSecret(t, paths[:1], "# since May", old, mistyped)
	reopen(t, paths...)
	if text, _ := os.ReadFile(filepath.Join(paths[0], SecretName)); string(text) != old+"\n# since May\n# "+mistyped+"\n" {
		t.Errorf("the file has %s", text)
	}
}
