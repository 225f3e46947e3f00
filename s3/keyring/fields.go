package keyring

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A record grows by fields that stand among its actions, as MARK NAME=VALUE. So they are sealed with the record, and masters of every release keep them.
// Release 0.3.0 refuses a key or a user with either mark, as it does with any unknown action.
const (
	// optionalMark begins a field that a reader may skip. The reader keeps the field when it changes the record.
	optionalMark = "optional/"
	// requiredMark begins a field without which a reader would get the rights wrong. A reader that does not know it refuses the record.
	requiredMark = "required/"
)

// The fields that this release knows.
const (
	// narrowedField says that policyMark and a policy follow the secret. JSON never has that byte.
	narrowedField = requiredMark + "policy"
	policyMark    = "\x00"

	// siteField says that the record is mirrored from another site. It stays among the fields, so that each change of the record keeps it.
	siteField = requiredMark + "site="

	lockedField      = optionalMark + "locked"
	parentField      = optionalMark + "parent="
	originField      = optionalMark + "origin="
	labelField       = optionalMark + "label="
	descriptionField = optionalMark + "note="
	// maxFieldBytes is the longest action that the masters accept.
	maxFieldBytes = 255
)

// readFields moves the known fields into the key, and returns the other stored actions.
func (k *Key) readFields(stored []string) (others []string) {
	if !slices.ContainsFunc(stored, isField) {
		return stored
	}
	for _, action := range stored {
		if action == narrowedField {
			k.Narrowed = true
		} else if action == lockedField {
			k.Locked = true
		} else if value, found := strings.CutPrefix(action, parentField); found {
			k.Parent = value
		} else if value, found := strings.CutPrefix(action, originField); found {
			k.Origin = value
		} else if value, found := strings.CutPrefix(action, labelField); found {
			k.Label = value
		} else if value, found := strings.CutPrefix(action, descriptionField); found {
			k.Description = value
		} else {
			others = append(others, action)
		}
	}
	return others
}

// writeFields reverses readFields. It shortens a text that does not fit into a field.
func (k *Key) writeFields() (fields []string) {
	if k.Narrowed {
		fields = append(fields, narrowedField)
	}
	if k.Locked && k.isDisabled() {
		fields = append(fields, lockedField)
	}
	for _, f := range [][2]string{{parentField, k.Parent}, {originField, k.Origin}, {labelField, k.Label}, {descriptionField, k.Description}} {
		if f[1] == "" {
			continue
		}
		text := strings.Map(func(r rune) rune {
			if unicode.IsControl(r) || r == utf8.RuneError {
				return ' '
			}
			return r
		}, f[0]+f[1])
		fields = append(fields, strings.ToValidUTF8(text[:min(len(text), maxFieldBytes)], ""))
	}
	return fields
}

// errLaterRelease says that a record has a required field that this release does not know.
var errLaterRelease = errors.New("a later release has written the record, so upgrade weed here")

func isField(action string) bool {
	return strings.HasPrefix(action, optionalMark) || strings.HasPrefix(action, requiredMark)
}

// cutFields separates the fields from the stored actions. Errors: errLaterRelease.
func cutFields(stored []string) (actions, fields []string, err error) {
	if !slices.ContainsFunc(stored, isField) {
		return stored, nil, nil
	}
	for _, action := range stored {
		if !isField(action) {
			actions = append(actions, action)
			continue
		}
		fields = append(fields, action)
		if name, _, _ := strings.Cut(action, "="); strings.HasPrefix(name, requiredMark) && name+"=" != siteField {
			err = fmt.Errorf("%w (field %.40q)", errLaterRelease, name)
		}
	}
	return actions, fields, err
}
