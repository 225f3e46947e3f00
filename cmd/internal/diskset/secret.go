package diskset

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"weed/internal/disk/vfs"
	"weed/internal/meta/badsector"
	"weed/internal/security/secret"
	"weed/internal/text/plaintext"
)

// The operator edits SecretName to change the secret, and may miss a disk. Stored keys and backups may need any line, so these rules apply:
//
//   - A line that any disk has is accepted, and the other disks get it.
//   - A line is removed only when the operator has taken it out of all disks that are there.
//   - The server deletes no line. It turns a removed or unreadable line into a comment.

// maxRemovedSecrets bounds Layout.RemovedSecrets.
const maxRemovedSecrets = 32

// SecretText returns all lines of a secret, as secret.Parse reads them.
func SecretText(s *secret.Secret) string { return textOf(s.All()) }

func textOf(lines []*secret.Secret) string {
	var text strings.Builder
	for _, line := range lines {
		text.WriteString(line.Text() + "\n")
	}
	return text.String()
}

func idsOf(s *secret.Secret) (ids []string) {
	for _, line := range s.All() {
		ids = append(ids, line.ID())
	}
	return ids
}

// withLines adds the lines of a disk's file that are new. own is that disk's layout. A line that the operator has removed counts only
// if the disk already knew of the removal, because then the operator has put the line back.
func (l *Layout) withLines(lines []*secret.Secret, file *secret.Secret, own *Layout) []*secret.Secret {
	for _, line := range file.All() {
		id := line.ID()
		removed := slices.Contains(l.RemovedSecrets, id) && !slices.Contains(own.RemovedSecrets, id)
		if !removed && !slices.ContainsFunc(lines, func(other *secret.Secret) bool { return other.ID() == id }) {
			lines = append(lines, line)
		}
	}
	return lines
}

// A secretFile is the secret of one disk, with the layout that was stored beside it.
type secretFile struct {
	*secret.Secret
	layout *Layout
}

// secretFiles returns the files that can be read. The first file decides which line signs: the operator's edit, or else the latest file.
func (s *Set) secretFiles() (files []secretFile) {
	for i, p := range s.places {
		if f := &s.found[i]; f.secret != nil && p.err == nil {
			files = append(files, secretFile{f.secret, &cmp.Or(f.file, &file{}).layout})
		}
	}
	edited := func(f secretFile) int {
		// The layout of release 0.4.0 has no list. Its file has one line, unless the operator has added more.
		if ids := idsOf(f.Secret); slices.Equal(ids, f.layout.Secrets) || len(f.layout.Secrets) == 0 && len(ids) == 1 {
			return 0
		}
		return 1
	}
	slices.SortStableFunc(files, func(a, b secretFile) int {
		return cmp.Or(cmp.Compare(edited(b), edited(a)), cmp.Compare(b.layout.Revision, a.layout.Revision))
	})
	return files
}

// Secret returns the secret with the lines of all disks, or nil if no disk has one.
func (s *Set) Secret() (merged *secret.Secret) {
	var lines []*secret.Secret
	for _, f := range s.secretFiles() {
		lines = s.withLines(lines, f.Secret, f.layout)
		// More lines than a secret may have stay in their files, as comments.
		if all, err := secret.Parse(textOf(lines)); err == nil {
			merged = all
		}
	}
	return merged
}

// keepSecret records the secret that every disk is to have. own is nil if the operator keeps the secret elsewhere.
func (s *Set) keepSecret(own *secret.Secret) {
	if s.secret = own; own == nil {
		return
	}
	ids, files := idsOf(own), s.secretFiles()
	for _, id := range s.Secrets {
		// A line is also lacking if only disks that never had it can be read. That is no removal.
		if !slices.Contains(ids, id) && slices.ContainsFunc(files, func(f secretFile) bool { return slices.Contains(f.layout.Secrets, id) }) {
			s.RemovedSecrets = append(s.RemovedSecrets[max(len(s.RemovedSecrets)-maxRemovedSecrets+1, 0):], id)
		}
	}
	s.Secrets = ids
	s.RemovedSecrets = slices.DeleteFunc(s.RemovedSecrets, func(id string) bool { return slices.Contains(ids, id) })
	if slices.ContainsFunc(files, func(f secretFile) bool { return !slices.Equal(idsOf(f.Secret), ids) }) {
		s.cfg.Log.Warn("the disks have different lines in "+SecretName+", and all lines are accepted: to remove a line, remove it from every disk", "lines", len(ids))
	}
}

// hasSecret reports whether the disk at the path with an ordinal has got the current lines.
func (s *Set) hasSecret(i int) bool {
	f := &s.found[i]
	return s.secret == nil || f.secret != nil && f.file != nil && slices.Equal(f.file.layout.Secrets, s.Secrets)
}

// writeSecret gives a disk the lines of own, which may be nil. before is the disk's layout, and next is the layout that it is about to get.
func writeSecret(dir string, before, next *Layout, own *secret.Secret) error {
	if own == nil {
		return nil
	}
	name, lines := filepath.Join(dir, SecretName), own.All()
	if there, err := secret.Read(name); err == nil {
		// The disk has got these lines before. If its file differs, the operator is editing the files, and the next start reads them.
		if slices.Equal(before.Secrets, next.Secrets) {
			return nil
		}
		if lines = next.withLines(lines, there, before); textOf(lines) == SecretText(there) {
			return nil
		}
	}
	old, err := os.ReadFile(name)
	switch {
	case errors.Is(err, fs.ErrPermission): // another user has edited the file. It stays, and must not keep the layout from the disk
		return nil
	case badsector.Is(err): // the file is kept, because it may have a line that no other disk has, and a later read may succeed
		if err := os.Rename(name, name+".damaged"); err != nil {
			return err
		}
	case err != nil && !errors.Is(err, fs.ErrNotExist):
		return err
	}
	accepted := textOf(lines)
	text := accepted
	for line := range strings.Lines(string(plaintext.Decode(old))) {
		switch line = strings.TrimSpace(line); {
		case line == "", strings.Contains("\n"+accepted, "\n"+line+"\n"):
		case line[0] == '#':
			text += line + "\n"
		default:
			text += "# " + line + "\n"
		}
	}
	return vfs.Replace(vfs.OS, name, 0o600, []byte(text))
}
