package keyring

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A record grows by fields that stand among its actions, as MARK NAME=VALUE. So they are sealed with the record, and masters of every release keep them.
// Release 0.3.0 refuses a key or a user with either mark, as it does with any unknown action.
const (
	// optionalMark begins a field that a reader may skip. The reader keeps the field when it changes the record.
	optionalMark = "optional/"
	// requiredMark begins a field without which a reader would get the rights wrong. A reader that does not know it refuses the record.
	requiredMark = "required/"
)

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
		if name, _, _ := strings.Cut(action, "="); strings.HasPrefix(name, requiredMark) {
			err = fmt.Errorf("%w (field %.40q)", errLaterRelease, name)
		}
	}
	return actions, fields, err
}
